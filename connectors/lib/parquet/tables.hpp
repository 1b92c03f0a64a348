// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

#include "connectors/lib/parquet/row.hpp"
#include "connectors/lib/parquet/settings.hpp"

namespace sluice::parquet {

// The header in which an input format describes the payload, in the form of Schema::declare.
using cdc::kTypesHeader;

// The records that can share a file: those of one topic with the same description of their columns.
struct Table {
  SchemaPtr schema{};  // replaced when inference extends it
  bool is_described = false;
};
using TablePtr = std::shared_ptr<Table>;

// The tables of one topic. One thread at a time.
class Tables {
 public:
  explicit Tables(const WriterSettings& settings);

  // Throws RecordError if the record's description is invalid.
  [[nodiscard]] const TablePtr& find(const Record& record, JsonValue payload);

  // The columns of the records without a description. They are stored, so that a restart does not infer other types.
  [[nodiscard]] std::string inferred() const;
  // Adds the columns that are missing. Returns false if the text is invalid.
  [[nodiscard]] bool restore(std::string_view inferred);

 private:
  enum class Description : char { kColumns = 'c', kUnwrappedColumns = 'u', kEnvelopeColumns = 'e', kTypes = 't' };

  [[nodiscard]] SchemaPtr build(Description kind, std::string_view text, JsonValue payload) const;
  void declare_configured(Schema& schema, ColumnId row) const;

  const WriterSettings& settings_;
  TablePtr undescribed_;
  std::map<std::string, TablePtr, std::less<>> described_;
  std::size_t described_bytes_ = 0;
  std::string key_;
};

}  // namespace sluice::parquet
