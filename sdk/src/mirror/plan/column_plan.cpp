// SPDX-License-Identifier: Apache-2.0
#include <sluice/mirror/column_plan.hpp>

#include <algorithm>

#include <sluice/values/widening.hpp>

#include "column_follower.hpp"

namespace sluice::mirror {
namespace {

void widen_column(const PlanColumn& found, const PlanColumn& wanted, const PlanPolicy& policy, std::vector<ColumnStep>& steps) {
  std::optional<Type> type = policy.widen ? policy.widen(found, wanted) : values::common_type(found.type, wanted.type);
  if (!type && policy.widens_to_text) type = Type{.kind = TypeKind::kString};
  if (type && *type != found.type) {
    steps.push_back({.kind = ColumnStep::Kind::kRetype, .name = found.name, .type = std::move(*type), .wanted = &wanted, .found = &found});
  }
  if (found.not_null && !found.key && !wanted.not_null) {
    steps.push_back({.kind = ColumnStep::Kind::kRelax, .name = found.name, .wanted = &wanted, .found = &found});
  }
}

ColumnPlan add_and_widen(std::span<const PlanColumn> wanted, const FoundTable& found, const PlanPolicy& policy) {
  ColumnPlan result;
  const ColumnNames names(found, policy.ignores_case);
  std::set<std::string> seen;
  for (const PlanColumn& column : wanted) {
    const PlanColumn* const holder = names.find(column.name);
    result.holders.push_back(holder);
    if (!seen.insert(names.spelling(column.name)).second) continue;
    if (holder != nullptr) {
      if (policy.may_retype && !holder->is_fixed) widen_column(*holder, column, policy, result.steps);
    } else if (policy.may_add || !policy.skips_missing || column.key) {
      result.steps.push_back({.name = column.name, .type = column.type, .wanted = &column, .is_refused = !policy.may_add});
    }
  }
  return result;
}

}  // namespace

const ColumnStep* ColumnPlan::refusal() const {
  const auto refused = std::ranges::find_if(steps, &ColumnStep::is_refused);
  return refused == steps.end() ? nullptr : &*refused;
}

ColumnPlan plan(std::span<const PlanColumn> before, std::span<const PlanColumn> wanted, const FoundTable& found, const PlanPolicy& policy) {
  return policy.follows ? ColumnFollower(before, wanted, found, policy).run() : add_and_widen(wanted, found, policy);
}

}  // namespace sluice::mirror
