// SPDX-License-Identifier: Apache-2.0
// What the options of a copy of files mean for its load.
#pragma once

#include <string>

#include "runtime/app/commands/copy/copy_job.hpp"

namespace sluice::app {

// The values of CopyOptions::round. A round stays the first, or the replacing one, until it has succeeded.
inline constexpr const char* kReplacingRound = "replace";
inline constexpr const char* kFirstRound = "first";
inline constexpr const char* kLaterRound = "later";
// The causes for which a first round fails if the input must be streamed instead.
inline constexpr const char* kNoLedgerCause = "load.no_ledger";
inline constexpr const char* kNoColumnsCause = "load.no_columns";

// Whether the load leaves out the rows that its table has, or that are not complete yet.
[[nodiscard]] inline bool selects_files(const CopyOptions& options) {
  return options.new_files || !options.round.empty();
}
// "create", "append", "replace" or "upsert".
[[nodiscard]] const char* load_mode(const CopyOptions& options);
// Whether a --follow repeats a load, instead of streaming its records.
[[nodiscard]] bool follows_by_loads(const CopyJob& job);
// The value of CopyAttempt::input. Fails if the local input cannot be copied.
[[nodiscard]] Result<std::string> digest_of_input(const CopyJob& job);

// Refuses the options of a load for a job that cannot honour them. Every error is a usage error.
[[nodiscard]] Result<void> check_load_options(const CopyJob& job);
// The first --destination-option with which the user decides how records become rows of a SQL table, or "".
[[nodiscard]] std::string setting_against_plan(const CopyJob& job);
// Whether a --destination-option lets each record choose its table.
[[nodiscard]] bool routes_records(const CopyJob& job);
// Change events have their own transactions, and MySQL commits whenever a record needs a new table.
[[nodiscard]] bool needs_several_commits(const CopyJob& job);

}  // namespace sluice::app
