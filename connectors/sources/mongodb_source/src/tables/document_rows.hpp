// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/table_info.hpp>
#include <sluice/values/misfit_report.hpp>

#include "connectors/lib/cdc/row_json.hpp"
#include "declared_columns.hpp"
#include "row_key.hpp"
#include "settings.hpp"

namespace sluice::mongodb_source {

// Returns the key of a document, or of an event's `documentKey`.
[[nodiscard]] std::string key_of(const BsonValue& document);

// Describes a collection as a table, and turns its documents into rows. A `key` is always the result of key_of().
class DocumentRows {
 public:
  using Definitions = std::map<std::string, std::string>;  // ColumnDeclaration::definition by name

  // The references must outlive this object. `plain_values` replaces that setting. Without a context, misfits are not reported.
  DocumentRows(const Settings& settings, bool plain_values, const Context* context);
  // Whether a mirror whose state has this layout() or scope() must keep the spelling without `plain_values`.
  [[nodiscard]] static bool lacks_plain_values(std::string_view stored);

  [[nodiscard]] bool is_plain() const { return format_ == JsonFormat::kPlain; }
  // The key columns, the document, and the declared columns.
  [[nodiscard]] std::vector<cdc::ColumnEntry> columns(std::string_view collection) const;
  [[nodiscard]] cdc::RowJson format(std::string_view collection) const { return cdc::RowJson(columns(collection)); }
  [[nodiscard]] std::vector<std::string> key_columns() const;
  [[nodiscard]] Definitions definitions(std::string_view collection) const;
  // A text that changes with any setting that makes the sent rows of all collections outdated.
  [[nodiscard]] std::string layout() const;
  // The same, but it also changes with the declared columns.
  [[nodiscard]] std::string scope() const;
  [[nodiscard]] static std::string topic(const std::string& database, const std::string& collection);
  [[nodiscard]] cdc::TableInfo info(const std::string& collection, const std::string& id) const;
  // The value of cdc::Change::source.
  [[nodiscard]] std::string source(const std::string& collection, bool is_snapshot, std::optional<std::int64_t> time_us = {}) const;

  void limit_records(std::uint64_t bytes_max) { record_bytes_max_ = bytes_max; }
  // These return a row that is valid until the next call. row() throws RecordError if the row needs `split_events`.
  [[nodiscard]] const cdc::Tuple& row(std::string_view collection, std::string key, const BsonValue& document);
  [[nodiscard]] const cdc::Tuple& key_row(std::string_view collection, std::string key);
  // Returns the key of the row with these values in its key columns, or nothing if no document can have them.
  [[nodiscard]] std::optional<std::string> key_of_row(std::span<const std::string> values) const;
  // Ends the reports about these columns, before a snapshot checks every value again.
  void resolve_misfits(std::string_view collection, const Definitions& columns);

 private:
  [[nodiscard]] std::size_t document_cell() const { return is_plain() ? 2 : 1; }
  [[nodiscard]] std::span<const ColumnDeclaration> declarations(std::string_view collection) const;
  void start_row(std::string_view collection, std::string key, const BsonValue& id);
  void check_size() const;

  const Settings& settings_;
  const std::string database_;
  const JsonFormat format_;
  std::map<std::string, DeclaredColumns, std::less<>> declared_;  // by collection
  std::optional<values::MisfitReport> misfits_;
  std::uint64_t record_bytes_max_ = 0;  // 0 means no limit
  RowKey key_;
  std::string text_;
  cdc::Tuple row_;
};

}  // namespace sluice::mongodb_source
