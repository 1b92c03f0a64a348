// SPDX-License-Identifier: Apache-2.0
#include "vacated_names.hpp"

#include <algorithm>

namespace sluice::postgres {

using cdc::Vacancy;

VacatedNames::VacatedNames(const Capture& before, const Observation& now) : now_(now) {
  for (const auto& [oid, table] : before.tables) names_.try_emplace({table->name.schema, table->name.name}, Holders{.before = oid});
  for (const auto& [oid, table] : now.tables) names_[{table->name.schema, table->name.name}].now = oid;
  for (const auto& [name, holders] : names_) {
    if (holders.before != 0 && holders.now != 0 && holders.before != holders.now) replaced_[name] = holders;
  }
}

VacatedNames::Holders VacatedNames::holders(const TableName& name) const {
  const auto found = names_.find({name.schema, name.name});
  return found == names_.end() ? Holders() : found->second;
}

// OIDs grow, so a table that has held a name in between lies between the two others.
Vacancy VacatedNames::of_released(const TableState& table) const {
  const TableName& own = table.name;
  if (now_.existing.contains(own.oid) || holders(own).now != 0) return Vacancy::kDropped;
  const auto is_original = [&](const auto& entry) {
    return entry.first.first == own.schema && cdc::is_working_name_of(own.name, entry.first.second);
  };
  bool is_suspect = table.inherits_copy();
  for (const auto& entry : replaced_) {
    if (entry.second.before > own.oid || entry.second.now < own.oid) continue;
    if (is_original(entry)) return Vacancy::kRenamed;
    is_suspect = true;
  }
  // An observation may have come between the DROP and the RENAME of either migration.
  const auto has_changed = [&](const auto& entry) { return (entry.second.now == 0 || entry.second.now > own.oid) && is_original(entry); };
  return is_suspect || (cdc::is_working_name(own.name) && std::ranges::any_of(names_, has_changed)) ? Vacancy::kUnknown : Vacancy::kDropped;
}

Vacancy VacatedNames::of_former_name(const TableState& table) const {
  if (!table.vacated || holders(*table.vacated).now != 0) return Vacancy::kDropped;
  const bool replaces = replaced_.contains({table.name.schema, table.name.name});
  return replaces || cdc::is_working_name(table.vacated->name) ? Vacancy::kRenamed : Vacancy::kUnknown;
}

}  // namespace sluice::postgres
