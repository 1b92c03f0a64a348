// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/change/table_schema.hpp>
#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

#include "connectors/lib/parquet/row.hpp"
#include "connectors/lib/parquet/settings.hpp"

namespace sluice::parquet {

// The records that can share a file: those of one topic with the same description of their columns.
struct Table {
  SchemaPtr schema{};  // replaced when inference extends it
  bool is_described = false;
  bool has_table_schema = false;  // cdc::kTableSchemaHeader describes it
  bool is_partial = false;        // it has no name, no key and no `auto`, as when a transform describes only the fields that it writes
};
using TablePtr = std::shared_ptr<Table>;

// The tables of one topic. One thread at a time.
class Tables {
 public:
  explicit Tables(const WriterSettings& settings);

  // What the record's directory and the sink's mode demand.
  struct Rules {
    bool follows_schema = false;   // cdc::kTableSchemaHeader counts if it is the only description
    bool corrects_schema = false;  // it counts beside an older header, which a transform has made wrong
    bool has_whole_rows = false;   // the payload is a row of a snapshot
    TypeSettings types{};
  };

  // Throws RecordError if the record's description is invalid.
  [[nodiscard]] const TablePtr& find(const Record& record, JsonValue payload, Rules rules);

  // True once a record without a description has added a column.
  [[nodiscard]] bool has_inferred() const { return undescribed_->schema->size() > configured_size_; }
  // The columns of the records without a description. They are stored, so that a restart does not infer other types.
  [[nodiscard]] std::string inferred() const;
  // Adds the columns that are missing. Returns false if the text is invalid.
  [[nodiscard]] bool restore(std::string_view inferred);

 private:
  enum class Description : char { kColumns = 'c', kUnwrappedColumns = 'u', kEnvelopeColumns = 'e', kTypes = 't', kTableSchema = 's' };

  [[nodiscard]] SchemaPtr build(Description kind, const TableSchema& table, JsonValue payload, TypeSettings types) const;
  [[nodiscard]] SchemaPtr build_rows(const TableSchema& table, TypeSettings types) const;
  [[nodiscard]] bool keeps_original(const TableColumn& column) const;
  void mark_unsigned(Schema& schema, const TableSchema& table) const;
  void declare_configured(Schema& schema, ColumnId row) const;

  const WriterSettings& settings_;
  TablePtr undescribed_;
  std::size_t configured_size_ = 0;
  std::map<std::string, TablePtr, std::less<>> described_;
  std::size_t described_bytes_ = 0;
  std::string key_;
};

}  // namespace sluice::parquet
