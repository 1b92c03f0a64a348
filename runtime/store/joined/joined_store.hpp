// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "runtime/store/joined/log_table.hpp"

namespace sluice::store {

// Presents the embedded logs of `table` as one store, or only the log `only`. A partition reference includes its log's number, so it is
// valid in every store of the table. The table must outlive the result.
[[nodiscard]] std::shared_ptr<const Store> make_joined_store(LogTable& table, std::optional<std::uint64_t> only = std::nullopt);

}  // namespace sluice::store
