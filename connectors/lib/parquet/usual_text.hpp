// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/blocks/block.hpp>

#include "connectors/lib/parquet/row.hpp"

namespace sluice::parquet {

// Sets the value of `cell` from a bare or quoted cell that has the usual spelling of its column's declared type. Returns false for any
// other cell, which RowConverter's general parsers must then read. Both give the same value.
[[nodiscard]] bool convert_usual_text(const blocks::Cell& from, const Column& column, Cell& cell);

}  // namespace sluice::parquet
