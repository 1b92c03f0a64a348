// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/context.hpp>

#include "state.hpp"

namespace sluice::mirror {

inline constexpr const char* kIncompleteCode = "mirror.incomplete";
inline constexpr const char* kDroppedCode = "mirror.dropped";
inline constexpr const char* kColumnsChangedCode = "mirror.columns_changed";

// A source table and its copy.
struct Copy {
  std::string source = {};     // schema.table
  std::string target = {};     // empty if unknown
  std::string connector = {};  // the source's key; empty if unknown
};

// The record that a copy differs from its source. Marks are kept in the target, so they outlast an older backup of the daemon.
struct Mark {
  Copy copy = {};
  std::string code = {};
  std::string text = {};
  std::int64_t found_us = 0;  // 0 means now
};

// Shows each mark as a lasting condition, until a snapshot or an acknowledgement ends it.
class Marks {
 public:
  Marks(State& state, const Context& context, bool apply_truncates) : state_(state), context_(context), apply_truncates_(apply_truncates) {}

  [[nodiscard]] static Mark incomplete(Copy copy, std::string_view reason);
  // An open mark keeps its text, because later problems often follow from the first. `at_once` makes it outlast a rollback.
  void add(Mark mark, bool at_once = false);
  // The copy has been emptied or replaced.
  void clear(const Copy& copy, bool at_once = false);
  // Removes the marks that an operator has acknowledged.
  void drop_acknowledged();
  [[nodiscard]] bool has_acknowledged() const;
  [[nodiscard]] std::optional<Condition> find_incomplete(const Copy& copy) const;

  // Ends the conditions of the cleared marks. A crash before the commit raises them again.
  void before_commit();
  void rollback() { cleared_.clear(); }
  // Raises the conditions of the marks, if any are new.
  void raise();
  void raise_all_later() { has_new_ = true; }
  // Whether marks have come or gone since the last call.
  [[nodiscard]] bool take_changed();

 private:
  [[nodiscard]] std::vector<std::pair<std::string, Mark>> list(const std::string& prefix) const;
  [[nodiscard]] bool is_acknowledged(const Mark& mark) const;
  [[nodiscard]] Condition condition_of(const Mark& mark) const;

  State& state_;
  const Context& context_;
  const bool apply_truncates_;
  std::set<std::pair<std::string, std::string>> cleared_;  // codes and subjects
  bool has_new_ = false;
  std::optional<State::Entries> last_taken_;
};

}  // namespace sluice::mirror
