// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/change/table_info.hpp>

#include "connectors/lib/cdc/row_json.hpp"
#include "settings.hpp"

namespace sluice::mongodb_source {

// Returns the key of a document, or of an event's `documentKey`.
[[nodiscard]] std::string key_of(const BsonValue& document);

// Describes a collection as a table of two columns, and turns its documents into rows.
class DocumentRows {
 public:
  // `settings` must outlive this object.
  explicit DocumentRows(const Settings& settings);

  // The name of the column after the key.
  [[nodiscard]] std::string_view document_column() const;
  [[nodiscard]] cdc::RowJson format() const;
  // A text that changes with any setting that makes the sent rows outdated.
  [[nodiscard]] std::string layout() const;
  [[nodiscard]] static std::string topic(const std::string& database, const std::string& collection);
  [[nodiscard]] cdc::TableInfo info(const std::string& collection, const std::string& id) const;
  // The value of cdc::Change::source.
  [[nodiscard]] std::string source(const std::string& collection, bool is_snapshot, std::optional<std::int64_t> time_us = {}) const;

  void limit_records(std::uint64_t bytes_max) { record_bytes_max_ = bytes_max; }
  // These return a row that is valid until the next call. row() throws RecordError if the row needs `split_events`.
  [[nodiscard]] const cdc::Tuple& row(std::string key, const BsonValue& document);
  [[nodiscard]] const cdc::Tuple& key_row(std::string key);

 private:
  const Settings& settings_;
  const std::string database_;
  std::uint64_t record_bytes_max_ = 0;  // 0 means no limit
  std::string key_;
  std::string text_;
  cdc::Tuple row_{2};
};

}  // namespace sluice::mongodb_source
