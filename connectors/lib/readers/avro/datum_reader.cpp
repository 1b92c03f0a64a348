// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/avro/datum_reader.hpp"

#include <sluice/change/table.hpp>

#include "codec/binary/avro/avro.hpp"
#include "codec/binary/avro/avro_columns.hpp"

namespace sluice::readers {

struct DatumReader::Parts {
  explicit Parts(std::string_view schema) : types(format::SchemaTexts{{.name = "avro.schema", .text = std::string(schema)}}) {
    const std::string row = format::avro_column_types(types.root(), {});
    if (row.empty()) return;
    try {
      TableSchema table = parse_table_schema(row);
      table.name = types.root().full_name;
      table_schema = format_table_schema(table);
    } catch (const std::invalid_argument&) {
      table_schema.clear();  // no column can have the name of one of its fields
    }
  }

  format::AvroTypes types;
  format::Arena arena;
  std::string table_schema;
};

DatumReader::DatumReader(std::string_view schema) : parts_(std::make_unique<Parts>(schema)) {}

DatumReader::~DatumReader() = default;

std::string_view DatumReader::table_schema() const {
  return parts_->table_schema;
}

std::string DatumReader::take_json(std::string_view& input) {
  parts_->arena.reset();
  return format::to_json(format::take_avro(parts_->types.root(), parts_->types.root(), input, parts_->arena));
}

}  // namespace sluice::readers
