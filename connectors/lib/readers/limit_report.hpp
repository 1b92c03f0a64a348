// SPDX-License-Identifier: Apache-2.0
// The warnings about input that a limit has cut, split or skipped.
#pragma once

#include <optional>
#include <string_view>

#include <sluice/context.hpp>

#include "connectors/lib/readers/reader.hpp"

namespace sluice::readers {

// The most bytes of lines that are joined into one record. It leaves space for the key and the headers, because a longer group can continue
// in the next record.
[[nodiscard]] std::size_t joined_bytes_max(const Options& options);
// The value of Record::split_by for a record that has reached that limit.
[[nodiscard]] std::string_view size_limit_name(const Options& options);

// The warning PREFIX.record_split, if the record shows that one was split. `input` is its path or key.
[[nodiscard]] std::optional<Condition> split_warning(std::string_view prefix, std::string_view input, const Record& record);

// Shows the warning in the summary of a one-off job. A daemon keeps it until it is acknowledged, because the input is not read again.
void report_limit(const Context& context, const Condition& warning);

}  // namespace sluice::readers
