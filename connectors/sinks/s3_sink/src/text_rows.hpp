// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <sluice/change/table_schema.hpp>

#include "connectors/lib/writers/row_encoder.hpp"
#include "sink_settings.hpp"

namespace sluice::s3 {

// The first line of a CSV file. Rows with the same columns share the pointer. It is null for JSON, whose files take any row.
using CsvHeaderPtr = std::shared_ptr<const std::string>;

// Encodes the rows of one partition as CSV or JSON, with an encoder for each description of a table. A CSV table gains a column for each
// new field, and keeps it.
class TextRows {
 public:
  struct Encoded {
    std::string text{};
    CsvHeaderPtr header{};
  };

  explicit TextRows(const SinkSettings& settings) : settings_(settings) {}

  // A missing `row` gives only the header. Throws RecordError.
  void encode(const Record& record, JsonValue row, Encoded& out);
  // The encoder of the last row, or null if the block has other columns. Valid until the next encode().
  [[nodiscard]] writers::RowEncoder* encoder_for(const blocks::Template& shape);
  // Whether the block's rows can be encoded from its cells. Needs parquet::has_uniform_rows().
  [[nodiscard]] bool takes(const blocks::Template& shape) const { return settings_.mode == SinkMode::kSnapshot || shape.is_plain_row(); }

 private:
  struct Table {
    std::unique_ptr<writers::RowEncoder> encoder{};
    CsvHeaderPtr header{};
  };

  [[nodiscard]] Table& find(const Record& record, JsonValue row);
  [[nodiscard]] CsvHeaderPtr header_of(const writers::RowEncoder& encoder);

  const SinkSettings& settings_;
  TableSchemaReader schemas_;
  std::map<std::string, Table> tables_;                       // by their descriptions
  std::map<std::vector<std::string>, CsvHeaderPtr> headers_;  // by the columns' names
  std::size_t known_bytes_ = 0;
  std::string key_;
  Table* last_ = nullptr;
};

}  // namespace sluice::s3
