// SPDX-License-Identifier: Apache-2.0
// The first line is the type of a Parquet row, and each other line a JSON row. The schema must read back, and the rows must print.
// The lines are also the cells of a row block, which must store the same as its records.
#include <cstdlib>
#include <sstream>

#include <sluice/blocks/builder.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/json_view.hpp"
#include "connectors/lib/parquet/row_converter.hpp"
#include "connectors/lib/parquet/row_group.hpp"
#include "tests/servers/parquet/block_comparison.hpp"

namespace {

void store_parquet_rows(std::istream& lines, sluice::parquet::RowGroup& group) {
  sluice::parquet::RowConverter converter(200);
  sluice::JsonDocument document;
  sluice::parquet::Row row;
  for (std::string line; std::getline(lines, line);) {
    sluice::JsonValue value;
    try {
      value = document.parse(line);
      group.extend(converter.convert(group.schema(), value, row));
    } catch (const sluice::RecordError&) {
      continue;
    }
    if (converter.convert(group.schema(), value, row) != group.schema()) std::abort();
    group.append(row);
  }
}

// A line that starts with ' is a quoted cell.
void compare_parquet_cells(const std::string& text, const sluice::parquet::SchemaPtr& schema) {
  namespace blocks = sluice::blocks;
  blocks::Builder builder;
  builder.reset({.columns = {"v"}, .payload = {blocks::Piece::row(1)}});
  std::istringstream lines(text.substr(0, blocks::kRowTextBytesMax));
  for (std::string line; !builder.is_full() && std::getline(lines, line); builder.end_row()) {
    const bool is_quoted = line.starts_with('\'');
    builder.add(0, is_quoted ? blocks::CellKind::kQuoted : blocks::CellKind::kBare, line.substr(is_quoted ? 1 : 0));
  }
  if (builder.rows() == 0) return;
  std::string bytes;
  builder.finish(bytes);
  const auto block = blocks::Block::parse(bytes);
  const auto stored = [&](bool reads_cells) { return sluice::parquet::store_block(*block, schema, /*unwraps=*/false, reads_cells).text; };
  if (stored(true) != stored(false)) std::abort();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace columnar = sluice::parquet;
  std::istringstream lines(std::string(reinterpret_cast<const char*>(data), size));
  std::string type;
  std::getline(lines, type);
  const auto declared = std::make_shared<columnar::Schema>();
  try {
    declared->declare(columnar::kRoot, type, columnar::Origin::kDeclared);
  } catch (const std::invalid_argument&) {
    return 0;
  }
  for (const columnar::ColumnId id : (*declared)[columnar::kRoot].children)
    (*declared)[id].keeps_original = size % 2 == 0 && !columnar::is_original((*declared)[id]);
  compare_parquet_cells(lines.str(), declared);
  columnar::RowGroup group(declared);
  store_parquet_rows(lines, group);

  columnar::Schema restored;
  restored.declare(columnar::kRoot, group.schema()->describe(columnar::kRoot), columnar::Origin::kInferred);
  if (restored.describe(columnar::kRoot) != group.schema()->describe(columnar::kRoot)) std::abort();

  columnar::ExportedRows rows(group);
  const columnar::JsonView view(*rows.schema(), *rows.array(), nullptr);
  sluice::JsonDocument document;
  for (std::int64_t i = 0; i < rows.array()->length; ++i) {
    std::string json;
    view.append(i, document, json);
    (void)document.parse(json);
  }
  return 0;
}
