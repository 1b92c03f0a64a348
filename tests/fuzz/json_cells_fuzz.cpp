// SPDX-License-Identifier: Apache-2.0
// A valid JSON row gives the same cells as a file's first row, which the parser reads, and as a later row, which is usually only split.
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>

#include "connectors/lib/readers/plan/json_cells.hpp"
#include "connectors/lib/readers/plan/planned_values.hpp"

namespace {

// Returns the row as a block, or nothing if the row is refused.
std::optional<std::string> as_block(sluice::readers::JsonCells& cells, std::string_view row) {
  try {
    if (!cells.set(row)) return std::nullopt;
  } catch (const sluice::readers::BadRow&) {
    return std::nullopt;
  }
  sluice::blocks::Template shape;
  shape.columns = cells.names();
  shape.payload = {sluice::blocks::Piece::row(shape.columns.size())};
  sluice::blocks::Builder builder;
  builder.reset(std::move(shape));
  cells.add_cells(builder);
  builder.end_row();
  std::string block;
  builder.finish(block);
  return block;
}

bool is_valid_json(std::string_view text) {
  try {
    sluice::JsonDocument document;
    return sluice::readers::parse_json_row(document, text).exists();
  } catch (const sluice::readers::BadRow&) {
    return false;
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view row(reinterpret_cast<const char*>(data), size);
  sluice::readers::JsonCells first;
  sluice::readers::JsonCells later;
  if (!later.set(R"({"a":1,"b c":2})")) std::abort();
  const std::optional<std::string> parsed = as_block(first, row);
  const std::optional<std::string> split = as_block(later, row);
  if (is_valid_json(row) && split != (first.names() == later.names() ? parsed : std::nullopt)) std::abort();
  return 0;
}
