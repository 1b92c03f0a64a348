// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/server_load.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include <sluice/values/storage.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {

LoadedTable ServerLoad::describe(bool is_named) {
  std::vector<std::string> names = table_names();
  LoadedTable table = read(matching_table_name(names, target_, is_named));
  if (load_.ledger.lists_others) table.neighbours = std::move(names);
  if (table.exists && load_.ledger.source.empty()) table.has_rows = has_rows(table.name);
  if (load_.ledger.entries_max == 0) return table;
  const LedgerAccess access = open_ledger(/*creates=*/load_.ledger.is_required);
  if (access == LedgerAccess::kUsable) table.known = ledger(table.name).export_entries(load_.ledger);
  if (access == LedgerAccess::kDenied) table.known.reset();
  return table;
}

bool ServerLoad::uses_ledger() {
  if (!load_.ledger.has_files && !load_.starts_empty()) return false;
  if (open_ledger(/*creates=*/load_.ledger.has_files) == LedgerAccess::kUsable) return true;
  if (load_.ledger.is_required) refuse_load(fmt::format("this user may not use the table {}", kLedgerTable), "Run the command again.");
  return false;
}

void ServerLoad::forget() {
  lock(staging_);
  for (const std::string& name : table_names()) {
    if (name == staging_ || name.starts_with(staging("_"))) drop(name);
  }
}

void ServerLoad::drop_abandoned() {
  for (const std::string& name : table_names()) {
    try {
      if (is_abandoned_staging(name, staging_)) drop(name);
    } catch (const ConnectorError&) {
      continue;  // it is another user's
    }
  }
}

ServerLoad::Planned ServerLoad::planned(const LoadedTable& table, const std::string& name, const Type& type) const {
  Planned column{.name = name, .quoted = quote(name, name_quote_)};
  if (const auto found = std::ranges::find(table.columns, name, &LoadedTable::Column::name); found != table.columns.end()) {
    column.existing = *found;
  } else {
    column.new_type = type.kind == TypeKind::kUnknown ? Type{.kind = TypeKind::kString} : type;
  }
  return column;
}

ServerLoad::Plan ServerLoad::plan_for(const LoadedTable& table) const {
  Plan plan;
  for (const LoadColumn& wanted : load_.columns) {
    Planned& column = plan.emplace_back(planned(table, column_name(table, wanted.name), wanted.type));
    column.is_key = std::ranges::count(load_.key, wanted.name) > 0;
    if (!column.existing) {
      column.is_untyped = wanted.type.kind == TypeKind::kUnknown;
      if (wanted.is_new) continue;
      refuse_load(fmt::format("table {} has lost its column {} during the load", target_, wanted.name), "Run the command again.");
    }
    const Type& present = column.existing->type;
    column.settles = wanted.is_new && column.existing->is_untyped && wanted.type.kind != TypeKind::kUnknown;
    if (wanted.retype || column.settles) {
      column.new_type = wanted.type;
    } else if (column.existing->widens && values::is_number_kind(present.kind) && present.kind != TypeKind::kDouble) {
      column.new_type = values::common_type(present, wanted.type);
    }
    if (column.new_type == present && !column.settles) column.new_type.reset();
  }
  // An upsert must clear the original of a value that it replaces.
  for (std::size_t i = 0; i < load_.columns.size(); ++i) {
    Planned originals = planned(table, values::original_column(plan[i].name), {});
    if (originals.existing && std::ranges::count(plan, originals.name, &Planned::name) == 0) plan.push_back(std::move(originals));
  }
  return plan;
}

ServerLoad::Plan ServerLoad::plan_for(const LoadedTable& table, const LoadedTable& staged) const {
  if (!staged.exists) refuse_load(fmt::format("the staging table {} was dropped", staging_), "Run the command again.");
  Plan plan = plan_for(table);
  for (const LoadedTable::Column& column : staged.columns) {
    if (column.name == kLoadOrder) continue;
    const auto found = std::ranges::find(plan, column.name, &Planned::name);
    const Planned& used = found != plan.end() ? *found : plan.emplace_back(planned(table, column.name, column.type));
    // The server would convert the staged values, and might round them.
    if (used.existing && !used.new_type && used.existing->native != column.native)
      refuse_load(fmt::format("column {} of table {} has changed during the load", column.name, target_), "Run the command again.");
  }
  return plan;
}

void ServerLoad::check_may_fill(const LoadedTable& table) {
  if (load_.mode == LoadMode::kCreate && table.exists && has_rows(target_).value_or(true)) refuse_filled_table(target_);
}

void ServerLoad::refuse_cascade(std::string_view child) const {
  refuse_load(fmt::format("replacing the rows of {} would delete or change rows of {}, which refers to it", target_, child),
              "Pass --upsert in place of --replace.");
}

std::string ServerLoad::list(const Plan& plan, std::string_view pattern, std::string_view separator) {
  std::string text;
  for (const Planned& column : plan) append_item(text, fmt::format(fmt::runtime(pattern), column.quoted), separator);
  return text;
}

ServerLoad::Plan ServerLoad::key_of(Plan plan) {
  std::erase_if(plan, [](const Planned& column) { return !column.is_key; });
  return plan;
}

bool ServerLoad::is_ordered(const LoadedTable& staged) {
  return std::ranges::count(staged.columns, kLoadOrder, &LoadedTable::Column::name) > 0;
}

std::string ServerLoad::own_comment(const LoadedTable& table) {
  cdc::Fingerprint columns;
  for (const LoadedTable::Column& column : table.columns) columns.add(column.name).add(column.native);
  return fmt::format("Created by sluice copy ({:08x})", static_cast<std::uint32_t>(columns.value()));
}

}  // namespace sluice::sql
