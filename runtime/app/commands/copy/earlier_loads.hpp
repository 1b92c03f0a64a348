// SPDX-License-Identifier: Apache-2.0
// What a destination shows of the earlier loads of one SOURCE.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "runtime/app/commands/copy/copy_job.hpp"
#include "runtime/app/commands/copy/member_match.hpp"

namespace sluice::app {

struct EarlierLoads {
  TableFacts whole{};                // the job's table, which an input with one table goes to
  std::set<std::string> existing{};  // the keys of all tables of its schema
  EarlierFiles files{};              // of the tables that exist
  bool was_several = false;          // the SOURCE has had several tables besides `whole`, which may have been dropped

  [[nodiscard]] bool is_ledger_denied() const { return !whole.known.has_value(); }
};

// Asks a SQL destination, on one connection. `files` stays empty if `expected` names tables that all have files of the SOURCE.
// `today` has the input's tables. An earlier table of another name counts only if Sluice may have chosen that name, or the load skips
// files.
[[nodiscard]] Result<EarlierLoads> ask_for_earlier_loads(const Console& console, const CopyJob& job, const WorkDirectory& work,
                                                         const std::vector<std::string>& expected, const std::vector<InputTable>& today);
// Describes another table of a SQL destination.
[[nodiscard]] Result<TableFacts> describe_neighbour(const Console& console, const CopyJob& job, const WorkDirectory& work,
                                                    const std::string& name);
// For other destinations. False for a bucket, which is not asked.
[[nodiscard]] Result<bool> has_earlier_rows(const Console& console, const CopyJob& job, const WorkDirectory& work, const std::string& name);

}  // namespace sluice::app
