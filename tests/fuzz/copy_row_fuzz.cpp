// SPDX-License-Identifier: Apache-2.0
// A row of COPY's text or binary format is either rejected or has the expected width. Any value comes back from its escaped form.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>

#include <sluice/blocks/typed.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/outcome.hpp>

#include "connectors/sources/postgres_cdc_source/src/snapshot/binary_rows.hpp"
#include "connectors/sources/postgres_cdc_source/src/snapshot/row_block.hpp"

namespace {

using sluice::cdc::Cell;
using sluice::postgres::RowBlock;

std::string escaped(std::string_view value) {
  std::string out;
  for (const char c : value) {
    const std::size_t index = std::string_view("\\\b\f\n\r\t\v").find(c);
    out += index == std::string_view::npos ? std::string{c} : std::string{'\\', "\\bfnrtv"[index]};
  }
  return out;
}

void decode_binary_row(std::uint32_t type, std::string_view input) {
  sluice::cdc::Tuple row;
  const std::string message = std::string("PGCOPY\n\377\r\n\0\0\0\0\0", 15).append(input);
  sluice::postgres::BinaryRows rows({type});
  try {
    if (!rows.decode(message, row)) return;
  } catch (const sluice::ConnectorError&) {
    return;
  }
  if (row.size() != 1 || (row[0].kind == Cell::Kind::kTyped && !sluice::blocks::is_typed_cell(row[0].encoding, row[0].text))) std::abort();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const auto type : {sluice::oid::kInt4, sluice::oid::kNumeric, sluice::oid::kBytea, sluice::oid::kJsonb})
    decode_binary_row(type, input);
  sluice::cdc::Tuple row;
  RowBlock block;
  block.add_copy_row("\\N\t\n", 2);
  block.add_copy_row(escaped(input) + "\t\\N\n", 2);
  block.read(1, row);
  if (row[0].kind != Cell::Kind::kText || row[0].text != input || row[1].kind != Cell::Kind::kNull) std::abort();
  try {
    block.add_copy_row(input, 2);
  } catch (const sluice::ConnectorError&) {
    return 0;
  }
  block.read(2, row);
  if (row.size() != 2 || std::ranges::count(input, '\t') != 1) std::abort();
  return 0;
}
