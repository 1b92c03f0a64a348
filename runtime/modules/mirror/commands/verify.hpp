// SPDX-License-Identifier: Apache-2.0
// Each entry of `problems` in the JSON output has `text` and `hint`. Each entry of `tables` has these members:
// - table, target: the names at the source and at the target.
// - result; the counts rows, changed, missing, extra and undecided; and complete.
// - differences: up to 1000 objects with kind, key and count. Key values are strings.
// - skipped_columns: objects with name, problem and mismatch. `mismatch` is true if the target lacks the column, or if the sink writes
//   another one whose name differs only in case.
// - problem: text and hint if the comparison failed, or null.
// - repair: only after a repair, the earlier result in `before`, and `copied` (keys or table) or a `problem`.
//
// The JSON output has `source`, `sink`, `equal`, `tables` and `problems`. A table's `result` is equal, differs, undecided or not_compared.
#pragma once

#include <string>

#include <boost/json/object.hpp>

#include "runtime/modules/mirror/commands/remote_mirror.hpp"

namespace sluice::app {

struct Verification {
  boost::json::object json = {};  // the output of `sluice mirror verify --json`
  std::string summary = {};       // its last lines as text
  bool equal = false;             // every table is equal, and the source has no problem
};

// Compares the selected tables, prints the lines of each unless the console prints JSON, and tells the daemon which were equal.
[[nodiscard]] Result<Verification> verify_mirror(const Console& console, const RemoteMirror& mirror, const MirrorOptions& options);

}  // namespace sluice::app
