// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "runtime/modules/mirror/commands/remote_table.hpp"

namespace sluice::app {

// The result of comparing one table once.
struct TableReport {
  enum class Obstacle : std::uint8_t {
    kNotNow,    // the table is held or in a snapshot, the mirror is behind, or a database is unreachable
    kMismatch,  // one side lacks the table, or the source may not read it
    kRead,      // a database has refused a read
  };

  std::string table = {};
  TablePlan plan = {};
  mirror::Comparison comparison = {};
  std::optional<MirrorProblem> problem = {};  // why the comparison failed
  Obstacle obstacle = Obstacle::kNotNow;      // the kind of `problem`
  bool may_be_overload = false;               // fewer connections may avoid `problem`

  [[nodiscard]] bool differs() const;
  // "equal", "differs", "undecided" or "not_compared".
  [[nodiscard]] std::string_view result() const;
  [[nodiscard]] boost::json::object json() const;
  // The first line of text(), without the heading.
  [[nodiscard]] std::string summary() const;
  // Lines for a terminal. The first begins with `heading`.
  [[nodiscard]] std::string text(std::string_view heading) const;
};

// An indented line with the hint, or nothing.
[[nodiscard]] std::string hint_line(const MirrorProblem& problem);

}  // namespace sluice::app
