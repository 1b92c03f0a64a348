// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <map>

#include "connectors/lib/parquet/block_reader.hpp"
#include "connectors/lib/parquet/row_converter.hpp"
#include "connectors/lib/parquet/tables.hpp"
#include "row_parser.hpp"
#include "shared_types.hpp"

namespace sluice::s3 {

// Converts the records that share an offset to Parquet rows, before any of them is written. It keeps the column types of each topic, so
// that a worker's partitions agree on them. Call begin, then parse and select for each record, then convert. All throw RecordError.
class ParquetRows {
 public:
  explicit ParquetRows(const SinkSettings& settings)
      : settings_(settings.parquet), parser_(settings), converter_(settings_.max_columns), block_reader_(settings_.max_columns) {}

  [[nodiscard]] parquet::Tables& tables(const Batch::Location& topic);

  void begin();
  // Returns the row that RowParser finds, for any format. `index` counts from 0.
  [[nodiscard]] JsonValue parse(std::size_t index, const Record& record);
  // Marks the record for conversion.
  [[nodiscard]] const parquet::TablePtr& select(std::size_t index, parquet::Tables& tables, const Record& record,
                                                parquet::Tables::Rules rules);
  void convert(const Dataset& dataset);
  // Valid until the next begin().
  [[nodiscard]] const parquet::Row& row(std::size_t index) const { return slots_[index].row; }
  // Whether the row is the key of one to delete.
  [[nodiscard]] bool is_delete(std::size_t index) const { return slots_[index].is_delete; }
  // The converted record must be row `index` of the block. Returns a reader of the rows after it, valid until the next begin(), or null.
  [[nodiscard]] parquet::BlockReader* read_after(const blocks::Block& block, std::uint32_t index);

 private:
  struct Slot {
    JsonDocument document{};
    JsonValue payload{};
    std::string json_nulls{};
    parquet::Row row{};
    bool is_delete = false;
  };

  [[nodiscard]] parquet::SchemaPtr convert_selected(parquet::SchemaPtr schema, parquet::InferenceRules rules);

  const parquet::WriterSettings& settings_;
  RowParser parser_;
  parquet::RowConverter converter_;
  parquet::BlockReader block_reader_;
  std::map<std::pair<std::string, std::string>, parquet::Tables> topics_;
  std::deque<Slot> slots_;
  std::vector<std::size_t> selected_;
  parquet::TablePtr table_;
};

}  // namespace sluice::s3
