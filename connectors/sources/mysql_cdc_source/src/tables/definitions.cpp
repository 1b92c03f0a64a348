// SPDX-License-Identifier: Apache-2.0
#include "tables/definitions.hpp"

namespace sluice::mysql_cdc {

void Definitions::list() {
  const std::map<TableName, std::string> listed = list_tables(server_, selection_.databases());
  for (const auto& [name, text] : listed) {
    if (selection_.selects(name) && std::exchange(entries_[name].listed_as, text) != text) invalidate(name);
  }
  for (const auto& [name, entry] : entries_) {
    if (entry.is_current && (entry.latest->unreadable || !listed.contains(name))) invalidate(name);
  }
  refresh();
}

void Definitions::invalidate(const TableName& name) {
  ++revision_;
  entries_[name].is_current = false;
  horizons_.erase(name);
  invalid_.insert(name);
}

void Definitions::refresh() {
  if (invalid_.empty()) return;
  for (const TableName& name : invalid_) {
    Entry& entry = entries_[name];
    entry.latest =
        std::make_shared<Definition>(selection_.selects(name) ? describe(server_, name) : Definition{.name = name, .is_table = false});
    entry.cascades.insert(entry.latest->cascades.begin(), entry.latest->cascades.end());
  }
  const Location end = server_.log_end();
  if (horizons_.empty()) first_horizon_ = end;
  for (const TableName& name : std::exchange(invalid_, {})) horizons_[name] = end;
  ++revision_;
}

std::vector<Definitions::Pointer> Definitions::reach(Location location) {
  std::vector<Pointer> reached;
  if (horizons_.empty() || location < first_horizon_) return reached;
  first_horizon_ = {.file = UINT64_MAX};
  for (auto next = horizons_.begin(); next != horizons_.end();) {
    if (location < next->second) {
      first_horizon_ = std::min(first_horizon_, next++->second);
      continue;
    }
    Entry& entry = entries_.at(next->first);
    reached.push_back(entry.latest);
    entry.is_current = true;
    if (!entry.latest->unreadable) entry.cascades = entry.latest->cascades;
    if (!entry.latest->is_table && !entry.latest->is_sequence) entries_.erase(next->first);
    next = horizons_.erase(next);
    ++revision_;
  }
  return reached;
}

Definitions::Pointer Definitions::latest(const TableName& name) {
  if (!entries_.contains(name)) invalidate(name);
  refresh();
  return entries_.at(name).latest;
}

Definitions::Pointer Definitions::current(const TableName& name) const {
  const auto found = entries_.find(name);
  return found != entries_.end() && found->second.is_current ? found->second.latest : nullptr;
}

std::vector<Definitions::Child> Definitions::children(const TableName& parent) const {
  std::vector<Child> found;
  for (const auto& [name, entry] : entries_) {
    for (const Cascade& cascade : entry.cascades) {
      if (cascade.parent == parent) found.push_back({name, cascade});
    }
  }
  return found;
}

}  // namespace sluice::mysql_cdc
