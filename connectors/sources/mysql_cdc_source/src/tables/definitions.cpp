// SPDX-License-Identifier: Apache-2.0
#include "tables/definitions.hpp"

#include <fmt/format.h>

namespace sluice::mysql_cdc {

void Definitions::list() {
  reload_grants(server_, selection_.database());
  const std::map<TableName, std::string> listed = list_tables(server_, selection_.databases());
  std::set<std::string> with_patterns;
  for (const auto& [name, text] : listed) {
    if (!selection_.selects(name)) continue;
    if (std::exchange(entries_[name].listed_as, text) != text) invalidate(name);
    if (selection_.selects_by_pattern(name)) with_patterns.insert(name.database);
  }
  check_grants(with_patterns);
  for (const auto& [name, entry] : entries_) {
    if (entry.is_current && (entry.latest->unreadable || !listed.contains(name))) invalidate(name);
  }
  refresh();
}

// A grant on a whole database is checked once, because the check is a failing statement in the server's audit log.
void Definitions::check_grants(const std::set<std::string>& databases) {
  std::set<std::string> partly;
  for (const std::string& database : databases) {
    if (!wholly_granted_.contains(database)) (may_read_database(server_, database) ? wholly_granted_ : partly).insert(database);
  }
  if (std::exchange(partly_granted_, partly) != partly) ++revision_;
}

void Definitions::invalidate(const TableName& name) {
  ++revision_;
  entries_[name].is_current = false;
  horizons_.erase(name);
  invalid_.insert(name);
}

void Definitions::refresh() {
  if (invalid_.empty()) return;
  std::vector<TableName> selected(invalid_.begin(), invalid_.end());
  std::erase_if(selected, [&](const TableName& name) { return !selection_.selects(name); });
  std::vector<Definition> described = describe_all(server_, selected);
  auto next = described.begin();
  for (const TableName& name : invalid_) {
    Entry& entry = entries_[name];
    Definition table = selection_.selects(name) ? std::move(*next++) : Definition{.name = name, .is_table = false};
    if (table.unreadable && !table.lacks_grant && entry.latest)
      table.is_denied = entry.latest->is_denied || entry.latest->has_hidden_columns();
    if (table.has_hidden_columns() && !selection_.has_exclusions({.name = name})) {
      table.unreadable = {"mysql.table", fmt::format("the user may read only some columns of table {}", name.sql()),
                          fmt::format("Run GRANT SELECT ON {} TO {}{}.", name.sql(), server_.account(),
                                      selection_.allows_excluded_columns() ? ", or add the others to `exclude_columns`" : "")};
    }
    entry.latest = std::make_shared<Definition>(std::move(table));
    if (!entry.latest->cascades.empty()) refreshed_.push_back(entry.latest);
  }
  const Location end = server_.reads_log() ? server_.log_end() : Location();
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

}  // namespace sluice::mysql_cdc
