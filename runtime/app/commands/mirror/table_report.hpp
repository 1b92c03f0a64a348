// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "runtime/app/commands/mirror/remote_table.hpp"

namespace sluice::app {

// The result of comparing one table once.
struct TableReport {
  std::string table = {};
  TablePlan plan = {};
  mirror::Comparison comparison = {};
  std::optional<MirrorProblem> problem = {};  // why the comparison failed

  [[nodiscard]] bool differs() const;
  // "equal", "differs", "undecided" or "not_compared".
  [[nodiscard]] std::string_view result() const;
  [[nodiscard]] boost::json::object json() const;
  // Lines for a terminal. The first begins with `heading`.
  [[nodiscard]] std::string text(std::string_view heading) const;
};

// An indented line with the hint, or nothing.
[[nodiscard]] std::string hint_line(const MirrorProblem& problem);

}  // namespace sluice::app
