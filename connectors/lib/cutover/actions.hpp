// SPDX-License-Identifier: Apache-2.0
// The actions that `sluice mirror cutover` calls. docs/internals/mirror-cutover.md describes their arguments.
#pragma once

#include <array>
#include <functional>
#include <string>
#include <string_view>
#include <tuple>

#include <sluice/compare/actions.hpp>

namespace sluice::cutover {

// kSchema changes nothing, but needs the admin role, because it reveals definitions that are not in the log.
inline constexpr Action kSchema{"schema", "Describes a table's defaults, indexes and constraints", ActionKind::kDetached, true};
inline constexpr Action kCutOver{"cutover", "Plans or applies one stage of `sluice mirror cutover`", ActionKind::kDetached, true};

template <std::size_t Count>
[[nodiscard]] constexpr std::array<Action, Count + 1> with_action(const std::array<Action, Count>& actions, const Action& added) {
  return std::apply([&](const auto&... own) { return std::array<Action, Count + 1>{own..., added}; }, actions);
}

inline constexpr auto kSourceActions = with_action(compare::kSourceActions, kSchema);
inline constexpr auto kSinkActions = with_action(compare::kSinkActions, kCutOver);

struct TableName {
  std::string schema = {};
  std::string name = {};
  bool may_fold_case = false;  // the sink would also find the table under its name in lower case
};

// What the cut-over needs to know of a sink.
struct SinkFacts {
  std::string offsets_table = {};
  std::function<TableName(const std::string& schema, const std::string& name)> target_of = {};
};

// A cut-over moves the sink's rows of the offsets table to this name. The sink cannot commit without them.
[[nodiscard]] inline std::string retired_name(std::string_view connector) {
  return std::string(connector) + " (cut over)";
}

}  // namespace sluice::cutover
