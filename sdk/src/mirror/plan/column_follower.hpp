// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "column_names.hpp"

namespace sluice::mirror {

// Makes one plan for PlanPolicy::follows.
class ColumnFollower {
 public:
  ColumnFollower(std::span<const PlanColumn> before, std::span<const PlanColumn> wanted, const FoundTable& found, const PlanPolicy& policy)
      : before_(before), wanted_(wanted), found_(found), policy_(policy), names_(found, policy.ignores_case) {}

  [[nodiscard]] ColumnPlan run();

 private:
  using Kind = ColumnStep::Kind;
  using Columns = std::set<const PlanColumn*>;
  // One source column, and where its values are.
  struct Link {
    const PlanColumn* before = nullptr;
    const PlanColumn* wanted = nullptr;
    const PlanColumn* origin = nullptr;  // has the earlier values
    const PlanColumn* holder = nullptr;  // gets the next ones
    std::string name = {};               // at the target, after the steps so far
    bool moves = false;                  // it still needs its new name
  };

  [[nodiscard]] static ColumnStep step_for(Kind kind, const Link& link);
  ColumnStep& add_step(Kind kind, const Link& link) { return plan_.steps.emplace_back(step_for(kind, link)); }
  [[nodiscard]] bool is_held(const PlanColumn* column) const;
  [[nodiscard]] const PlanColumn* last_holder(const PlanColumn& old) const;
  void locate(Link& link);
  void drop(Link& link);
  void rename_in_turn();
  void rename_at_once();
  // Returns true if the link's column gives up its name.
  bool rename(Link& link, const std::string& name);
  void find_or_add(Link& link);
  [[nodiscard]] bool adopt_other_case(Link& link);
  void retype(const Link& link);
  [[nodiscard]] Columns columns_of(const FoundKey& key) const;
  void check_fixed_key();
  void follow_key();
  void relax_old_key();

  std::span<const PlanColumn> before_;
  std::span<const PlanColumn> wanted_;
  const FoundTable& found_;
  const PlanPolicy& policy_;
  ColumnNames names_;
  std::vector<Link> links_;  // those of `before_`, then the new ones
  Columns dropped_;
  ColumnPlan plan_;
};

}  // namespace sluice::mirror
