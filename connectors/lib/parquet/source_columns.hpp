// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/change_event.hpp>

namespace sluice::parquet {

// The type, in the form of Schema::declare, that holds every value of a database column.
[[nodiscard]] std::string type_of_source_column(const ColumnDescription& column);

}  // namespace sluice::parquet
