// SPDX-License-Identifier: Apache-2.0
#include "cascades/planner.hpp"

#include <algorithm>
#include <tuple>

namespace sluice::mysql_cdc {
namespace {

using Action = ForeignKey::Action;

// What `key` does when its parent changes as `cause` says. The result has no links.
std::optional<CascadeStep> action_of(const ForeignKey& key, const CascadeStep& cause) {
  const Action action = cause.deletes ? key.on_delete : key.on_update;
  if (action == Action::kNone) return std::nullopt;
  CascadeStep step{.table = key.child, .deletes = cause.deletes && action == Action::kCascade};
  if (step.deletes) return step;
  bool acts = cause.deletes || key.referenced.empty();
  for (std::size_t i = 0; i < key.referenced.size(); ++i) {
    const auto changed = cause.assignments.find(key.referenced[i]);
    if (changed == cause.assignments.end()) continue;
    acts = true;
    step.assignments[key.columns[i]] = changed->second;
  }
  if (action == Action::kSetNull || key.referenced.empty()) {
    for (const std::string& column : key.columns) step.assignments[column].clear();
  }
  return acts ? std::optional(std::move(step)) : std::nullopt;
}

bool assigns_any(const CascadeStep& step, const std::vector<std::string>& columns) {
  return std::ranges::any_of(columns, [&](const std::string& column) { return step.assignments.contains(column); });
}

// Whether the result depends on which of the two steps the server takes first.
bool interferes(const CascadeStep& update, bool has_descendants, const CascadeStep& other) {
  if (std::ranges::mismatch(update.links, other.links).in1 == update.links.end()) return false;
  if (has_descendants && other.table == update.table) return true;
  const bool sets_null = std::ranges::all_of(update.assignments, [](const auto& entry) { return entry.second.empty(); });
  if (sets_null && other.links.back() == update.links.back() && other.assignments == update.assignments) return false;
  return std::ranges::any_of(
      other.links, [&](const CascadeStep::Link& link) { return link.key.child == update.table && assigns_any(update, link.key.columns); });
}

class CascadePlanner {
 public:
  explicit CascadePlanner(const KeyGraph& graph) : graph_(graph) {}

  std::vector<CascadeStep> plan(const CascadeStep& origin) {
    descend(origin);
    if (steps_.size() > kCascadeStepsMax) {
      steps_.clear();
      given_up_.clear();
      for (const ForeignKey* const key : graph_.keys_to(origin.table)) {
        if (const auto step = action_of(*key, origin)) give_up(*step, *key);
      }
    }
    for (const TableName& table : contested_) {
      for (CascadeStep& step : steps_) {
        if (std::ranges::any_of(step.links, [&](const CascadeStep::Link& link) { return link.key.child == table; })) step.is_exact = false;
      }
    }
    return std::move(steps_);
  }

 private:
  // InnoDB fails a statement whose cascade would update a table that an earlier link has updated.
  void descend(const CascadeStep& cause) {
    if (!cause.deletes) updated_.push_back(cause.table);
    for (const ForeignKey* const key : graph_.keys_to(cause.table)) {
      std::optional<CascadeStep> step = action_of(*key, cause);
      if (!step || steps_.size() > kCascadeStepsMax || (!step->deletes && std::ranges::count(updated_, step->table) > 0)) continue;
      if (!cause.links.empty() && cause.links.back().is_recursive && cause.links.back().key == *key) continue;
      step->links = cause.links;
      step->links.push_back({.key = *key});
      visit(*std::move(step));
    }
    if (!cause.deletes) updated_.pop_back();
  }

  void visit(CascadeStep step) {
    if (step.deletes) {
      const auto is_loop = [&](const ForeignKey& key) { return key.parent == step.table && key.on_delete == Action::kCascade; };
      const KeyGraph::Keys& keys = graph_.keys_of(step.table);
      const auto loops = std::ranges::count_if(keys, is_loop);
      if (loops > 1 || std::ranges::count(step.links, step.links.back()) > 1) return give_up(step, step.links.front().key);
      if (loops == 1) step.links.push_back({.key = *std::ranges::find_if(keys, is_loop), .is_recursive = true});
    }
    const std::size_t first = steps_.size();
    descend(step);
    record(std::move(step), steps_.size() > first);
  }

  void record(CascadeStep step, bool has_descendants) {
    steps_.push_back(std::move(step));
    if (has_descendants) with_descendants_.insert(steps_.size() - 1);
    const auto check = [&](std::size_t update, std::size_t other) {
      if (steps_[update].is_exact && !steps_[update].deletes &&
          (steps_[other].is_exact ? interferes(steps_[update], with_descendants_.contains(update), steps_[other])
                                  : steps_[other].table == steps_[update].table))
        contested_.insert(steps_[update].table);
    };
    for (std::size_t i = 0; i + 1 < steps_.size(); ++i) {
      check(i, steps_.size() - 1);
      check(steps_.size() - 1, i);
    }
  }

  // Adds an inexact step for every table that the change can reach.
  void give_up(const CascadeStep& change, const ForeignKey& first) {
    if (!given_up_.emplace(first.referenced, change.table, change.assignments).second) return;
    steps_.push_back({.table = change.table,
                      .links = {{.key = first}},
                      .deletes = change.deletes,
                      .assignments = change.assignments,
                      .is_exact = false});
    for (const ForeignKey* const key : graph_.keys_to(change.table)) {
      if (const auto step = action_of(*key, change)) give_up(*step, first);
    }
  }

  const KeyGraph& graph_;
  std::vector<CascadeStep> steps_;
  std::set<std::size_t> with_descendants_;  // positions in steps_
  std::vector<TableName> updated_;          // by the present chain
  std::set<TableName> contested_;
  std::set<std::tuple<std::vector<std::string>, TableName, CascadeStep::Assignments>> given_up_;
};

}  // namespace

std::vector<CascadeStep> plan_delete(const KeyGraph& graph, const TableName& origin) {
  return CascadePlanner(graph).plan({.table = origin, .deletes = true});
}

std::vector<CascadeStep> plan_update(const KeyGraph& graph, const TableName& origin, const std::set<std::string>& changed) {
  CascadeStep cause{.table = origin};
  for (const std::string& column : changed) cause.assignments[column] = column;
  return CascadePlanner(graph).plan(cause);
}

}  // namespace sluice::mysql_cdc
