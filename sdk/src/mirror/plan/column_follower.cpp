// SPDX-License-Identifier: Apache-2.0
#include "column_follower.hpp"

#include <algorithm>
#include <utility>

namespace sluice::mirror {

ColumnPlan ColumnFollower::run() {
  for (const PlanColumn& old : before_) {
    const auto now = std::ranges::find(wanted_, old.id, &PlanColumn::id);
    links_.push_back({.before = &old, .wanted = now == wanted_.end() ? nullptr : &*now, .name = old.name});
    if (now != wanted_.end()) locate(links_.back());
  }
  for (Link& link : links_) {
    if (link.wanted == nullptr) drop(link);
  }
  policy_.may_rename&& policy_.identity != ColumnIdentity::kPosition ? rename_in_turn() : rename_at_once();
  for (const PlanColumn& column : wanted_) {
    auto link = std::ranges::find(links_, &column, &Link::wanted);
    if (link == links_.end()) link = links_.insert(link, Link{.wanted = &column});
    if (link->holder == nullptr) find_or_add(*link);
    if (link->holder != nullptr) retype(*link);
    plan_.holders.push_back(link->holder);
  }
  policy_.identity == ColumnIdentity::kName ? check_fixed_key() : follow_key();
  return std::move(plan_);
}

ColumnStep ColumnFollower::step_for(Kind kind, const Link& link) {
  return {.kind = kind,
          .name = link.name,
          .type = link.wanted != nullptr ? link.wanted->type : Type(),
          .before = link.before,
          .wanted = link.wanted,
          .found = link.wanted != nullptr ? link.holder : link.origin};
}

bool ColumnFollower::is_held(const PlanColumn* column) const {
  return column != nullptr && std::ranges::count(links_, column, &Link::holder) > 0;
}

const PlanColumn* ColumnFollower::last_holder(const PlanColumn& old) const {
  if (policy_.identity != ColumnIdentity::kNumber) return names_.find(old.name);
  const auto found = std::ranges::find(found_.columns, old.number, &PlanColumn::number);
  return found == found_.columns.end() ? nullptr : &*found;
}

void ColumnFollower::locate(Link& link) {
  const PlanColumn& old = *link.before;
  const PlanColumn* const last = last_holder(old);
  const PlanColumn* const namesake = names_.find(link.wanted->name);
  // Someone has renamed the column, or has replaced it.
  const bool was_moved = policy_.identity == ColumnIdentity::kPosition && namesake != nullptr && namesake != last &&
                         (last == nullptr || last->number != old.number);
  const PlanColumn* const holder = was_moved ? namesake : last;
  if (holder == nullptr || is_held(holder)) {
    // An interruption may have come between a rename and the storing of the name.
    link.moves = policy_.identity == ColumnIdentity::kName && old.name != link.wanted->name;
    return;
  }
  link.origin = link.holder = holder;
  link.name = holder->name;
  // The target's migration can be ahead of the events.
  const bool has_alias = old.name == link.wanted->name || (names_.find(old.name) != holder && !policy_.may_add);
  link.moves = holder != namesake && !has_alias;
  if (!was_moved) return;
  ColumnStep& step = add_step(Kind::kAdopt, link);
  step.old_name = old.name;
  // An added column is the last, and dropping others only lowers a position.
  step.loses_values = last == nullptr ? old.number != 0 && holder->number > old.number : holder->number != old.number;
}

void ColumnFollower::drop(Link& link) {
  link.origin = last_holder(*link.before);
  if (is_held(link.origin)) return;
  if (link.origin != nullptr) link.name = link.origin->name;
  const bool drops = link.origin != nullptr && policy_.may_drop && dropped_.insert(link.origin).second;
  add_step(drops ? Kind::kDrop : Kind::kAbandon, link);
  if (drops) names_.set(link.name, nullptr);
}

// Columns that exchange their names pass through a free one. A repeated plan has the same order, so it finds them there.
void ColumnFollower::rename_in_turn() {
  const auto can_move = [&](const Link& link) {
    return link.moves && std::ranges::none_of(links_, [&](const Link& other) { return other.moves && other.name == link.wanted->name; });
  };
  while (std::ranges::any_of(links_, &Link::moves)) {
    const auto free = std::ranges::find_if(links_, can_move);
    Link& link = free != links_.end() ? *free : *std::ranges::find_if(links_, &Link::moves);
    const std::string old_name = link.name;
    link.moves = free == links_.end();
    if (rename(link, link.moves ? "sluice_renaming_" + std::to_string(link.wanted->id) : link.wanted->name)) names_.set(old_name, nullptr);
    names_.set(link.name, link.holder);
  }
}

void ColumnFollower::rename_at_once() {
  std::vector<std::string> freed;
  for (Link& link : links_) {
    std::string old_name = link.name;
    if (link.moves && rename(link, link.wanted->name)) freed.push_back(std::move(old_name));
  }
  for (const std::string& name : freed) names_.set(name, nullptr);
  for (const Link& link : links_) {
    if (link.moves) names_.set(link.name, link.holder);
  }
}

bool ColumnFollower::rename(Link& link, const std::string& name) {
  const std::string old_name = std::exchange(link.name, name);
  const PlanColumn* const occupant = names_.find(name);
  const bool may_adopt = policy_.identity == ColumnIdentity::kName || (policy_.refills && !policy_.may_rename);
  const bool adopts = occupant != nullptr ? may_adopt : link.holder == nullptr && policy_.may_rename;
  const bool loses_values = adopts && link.holder != nullptr;
  if (adopts) {
    link.holder = occupant;
    if (link.origin == nullptr) link.origin = occupant;
  } else if (occupant != nullptr && !is_held(occupant) && dropped_.insert(occupant).second) {
    plan_.steps.push_back(
        {.kind = Kind::kDrop, .name = name, .wanted = link.wanted, .found = occupant, .old_name = old_name, .is_refused = true});
  }
  ColumnStep& step = add_step(adopts ? Kind::kAdopt : Kind::kRename, link);
  step.old_name = old_name;
  step.is_refused = !adopts && !policy_.may_rename;
  step.loses_values = loses_values;
  return !adopts;
}

void ColumnFollower::find_or_add(Link& link) {
  link.name = link.wanted->name;
  link.holder = names_.find(link.name);
  if (link.holder != nullptr) {
    add_step(Kind::kAdopt, link);
    return;
  }
  if (policy_.identity == ColumnIdentity::kNumber && adopt_other_case(link)) return;
  if (!policy_.may_add && policy_.skips_missing && !link.wanted->key) return;
  ColumnStep& step = add_step(Kind::kAdd, link);
  step.is_refused = !policy_.may_add;
  // The source sends the values that a new column has in existing rows.
  step.loses_values = link.before != nullptr || before_.empty();
}

// DDL without quotes, such as pgloader's, turns firstName into firstname.
bool ColumnFollower::adopt_other_case(Link& link) {
  const std::string name = ascii_folded(link.name);
  int matches = 0;
  for (const PlanColumn& column : found_.columns) {
    if (ascii_folded(column.name) != name || std::ranges::count(wanted_, column.name, &PlanColumn::name) > 0 || is_held(&column) ||
        std::ranges::count(links_, &column, &Link::origin) > 0)
      continue;
    ++matches;
    link.holder = &column;
    link.name = column.name;
  }
  if (matches == 0) return false;
  const auto competes = [&](const PlanColumn& other) {
    const auto known = std::ranges::find(links_, &other, &Link::wanted);
    return ascii_folded(other.name) == name && names_.find(other.name) == nullptr && (known == links_.end() || known->holder == nullptr);
  };
  add_step(Kind::kAdopt, link).is_refused = matches > 1 || std::ranges::any_of(wanted_, competes);
  return true;
}

// A type that the target's owner chose is kept.
void ColumnFollower::retype(const Link& link) {
  if (link.holder->is_fixed) return;
  const bool follows = link.before != nullptr && (link.holder->native.empty() ? link.before->type != link.wanted->type
                                                                              : link.holder->native == link.before->native &&
                                                                                    link.before->native != link.wanted->native);
  ColumnStep step = step_for(Kind::kRetype, link);
  step.is_refused = !policy_.may_retype;
  step.loses_values = !follows;
  if (policy_.retypes ? policy_.retypes(step, follows) : follows && policy_.may_retype) plan_.steps.push_back(std::move(step));
}

ColumnFollower::Columns ColumnFollower::columns_of(const FoundKey& key) const {
  Columns columns;
  for (const PlanColumn& column : found_.columns) {
    if (key.columns.contains(column.name)) columns.insert(&column);
  }
  return columns;
}

void ColumnFollower::check_fixed_key() {
  Columns origins;
  std::set<std::string> names;
  bool has_changed = false;
  for (const Link& link : links_) {
    const bool is_key = link.wanted != nullptr && link.wanted->key;
    has_changed = has_changed || (!before_.empty() && is_key != (link.before != nullptr && link.before->key));
    if (!is_key) continue;
    origins.insert(link.origin);
    names.insert(link.wanted->name);
  }
  const auto fits = [&](const FoundKey& key) {
    return (columns_of(key) == origins && key.columns.size() == origins.size()) || (key.columns == names && !has_changed);
  };
  if (wanted_.empty() || (found_.keys.empty() ? !has_changed : std::ranges::any_of(found_.keys, fits))) return;
  // No other step is of use to a table that must be replaced.
  plan_.steps.insert(plan_.steps.begin(), ColumnStep{.kind = Kind::kAddKey, .is_refused = true});
}

void ColumnFollower::follow_key() {
  Columns key;
  Columns old_key;
  for (const Link& link : links_) {
    if (link.wanted != nullptr && link.wanted->key) key.insert(link.holder);
    if (link.before != nullptr && link.before->key) old_key.insert(link.origin);
  }
  const bool is_at_once = policy_.identity == ColumnIdentity::kPosition;
  const FoundKey* primary = nullptr;
  bool has_key = key.empty();
  for (const FoundKey& index : found_.keys) {
    const Columns columns = columns_of(index);
    if (!is_at_once && std::ranges::any_of(columns, [&](const PlanColumn* column) { return dropped_.contains(column); })) continue;
    has_key = has_key || (!index.is_partial && columns == key);
    if (index.is_primary) primary = &index;
  }
  const bool is_obsolete = primary != nullptr && (primary->is_partial ? !has_key : columns_of(*primary) == old_key && key != old_key);
  const bool is_refused = !policy_.may_add_key || (!policy_.refills && !before_.empty());
  // Accepting the new key before its snapshot would forget that the old index must go.
  if (is_obsolete && (policy_.may_rename || (is_at_once && !has_key))) {
    plan_.steps.push_back({.kind = Kind::kDropKey, .is_refused = is_refused});
    primary = nullptr;
  }
  if (primary == nullptr && policy_.may_rename && policy_.refills) relax_old_key();
  if (!has_key) plan_.steps.push_back({.kind = primary == nullptr ? Kind::kAddKey : Kind::kAddUnique, .is_refused = is_refused});
}

void ColumnFollower::relax_old_key() {
  for (const Link& link : links_) {
    const auto keeps_in_key = [&](const Link& other) { return other.holder == link.origin && other.wanted->key; };
    if (link.origin == nullptr || !link.before->key || !link.origin->not_null || dropped_.contains(link.origin)) continue;
    if (std::ranges::none_of(links_, keeps_in_key)) add_step(Kind::kRelax, link);
  }
}

}  // namespace sluice::mirror
