// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/blocks/block.hpp>

#include "connectors/lib/parquet/row.hpp"

namespace sluice::parquet {

// Sets the value of `cell` from a typed cell of a row block. Returns false if the column has another type or the value is unusual; the
// caller must then convert its text.
[[nodiscard]] bool convert_typed_cell(blocks::Encoding encoding, std::string_view bytes, const Column& column, Cell& cell);

}  // namespace sluice::parquet
