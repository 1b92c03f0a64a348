// SPDX-License-Identifier: Apache-2.0
#include "definitions.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "migration.hpp"

namespace sluice::mirror {
namespace {

// A table with native types keeps its closest types if the source's `full_schema` changes.
Wanted with_known_types(Wanted wanted, const Layout& layout) {
  if (!layout.native_types) return wanted;
  for (TrackedColumn& column : wanted.columns) {
    if (column.exact_type().kind != TypeKind::kOther) continue;
    const auto known = std::ranges::find_if(
        layout.columns, [&](const TrackedColumn& old) { return old.type == column.type && old.modifier == column.modifier; });
    if (known == layout.columns.end()) continue;
    column.base_type = known->base_type;
    column.base_modifier = known->base_modifier;
    if (!column.details.labels.empty()) cdc::keep_labels(known->details.labels, column.details.labels);
  }
  return wanted;
}

Layout with_definition(Layout layout, const Wanted& wanted) {
  layout.columns = with_known_types(wanted, layout).columns;
  if (wanted.source_id.empty()) {
    for (TrackedColumn& column : layout.columns) column.id = 0;
  }
  layout.end_change();
  layout.is_known = true;
  layout.source_id = wanted.source_id;
  layout.source = wanted.copy.source;
  layout.topic = wanted.topic;
  return layout;
}

// Removes the columns that the table's owner has added to its key.
void narrow_key(TableFacts& facts, const Layout& layout, const Wanted& wanted) {
  if (!facts.key || !facts.key_may_be_longer || std::ranges::none_of(wanted.columns, &TrackedColumn::key)) return;
  const auto is_covered = [&](const TrackedColumn& column) { return !column.key || std::ranges::count(*facts.key, column.name) > 0; };
  if (!std::ranges::all_of(wanted.columns, is_covered)) return;
  std::erase_if(*facts.key, [&](const std::string& name) {
    const auto is_key = [&](const TrackedColumn& column) { return column.key && column.name == name; };
    return std::ranges::none_of(layout.columns, is_key) && std::ranges::none_of(wanted.columns, is_key);
  });
}

}  // namespace

std::optional<TableFacts> Definitions::inspect(const std::string& table) {
  work_.note_use(table);
  if (const std::string to = work_.layouts.get(table).moved_to; !to.empty() && work_.layouts.get(to).moves_from == table) finish_rename(to);
  if (const std::string from = work_.layouts.get(table).moves_from; !from.empty()) {
    // A rename is in force once both layouts have it. Otherwise the old table may have moved elsewhere, or have another source by now.
    if (work_.layouts.reload(from).moved_to == table) {
      finish_rename(table);
    } else {
      work_.layouts.save(table, {});
    }
  }
  auto facts = work_.inspect(table);
  const Layout& layout = work_.layouts.get(table);
  if (facts && !layout.identity.empty() && (layout.swapped_identity.empty() || layout.swapped_identity == facts->identity)) {
    facts->identity = layout.identity;
  }
  return facts;
}

Layout Definitions::before_swap(const std::string& table) {
  const auto facts = inspect(table);
  Layout layout = work_.layouts.get(table);
  layout.identity = facts ? facts->identity : "";
  layout.swapped_identity.clear();
  return layout;
}

void Definitions::swap_in_staging(const std::string& table) {
  Layout layout = before_swap(table);
  layout.staging_identity.clear();
  work_.layouts.save(table, layout);
  const Table& staging = work_.layouts.staging(table);
  if (work_.inspect(staging.name)) work_.target.publish(staging, layout.is_outdated);
  work_.target.drop(staging);
  layout.has_staging = layout.is_outdated = false;
  layout.former_columns.clear();
  layout.swapped_identity = work_.inspect(table).value_or(TableFacts()).identity;
  work_.layouts.save(table, layout);
}

void Definitions::create(const Wanted& wanted) {
  const std::string& name = wanted.copy.target;
  work_.barrier(name);
  if (!work_.options.create_tables) {
    throw TransientError("mirror.held", fmt::format("table {} does not exist", name), {.hint = "Create it, or set `create_tables`."});
  }
  // The claims end with the table.
  const Layout& old = work_.layouts.get(name);
  if (old.is_outdated && !old.has_staging) work_.target.drop(work_.layouts.staging(name));  // of an interrupted redefine
  const Layout fresh{.has_staging = old.has_staging,
                     .staging_identity = old.staging_identity,
                     .native_types = old.has_staging ? old.native_types : work_.options.native_types};
  work_.layouts.save(name, with_definition(fresh, wanted));
  Table table = work_.layouts.live(name);
  table.definition = wanted.definition;
  work_.target.create(table);
}

void Definitions::follow(const Wanted& wanted) {
  const std::string& name = wanted.copy.target;
  auto facts = inspect(name);
  if (!facts) return create(wanted);
  if (wanted.refills && !wanted.definition.empty()) work_.target.check_definition({.name = name, .definition = wanted.definition});
  const Layout& layout = work_.layouts.get(name);
  if (work_.options.native_types && !layout.is_known && !layout.native_types && !wanted.was_loaded &&
      work_.is_empty(work_.layouts.live(name))) {
    Layout typed = layout;
    typed.native_types = true;
    work_.layouts.save(name, typed);
  }
  const auto replace_later = [&](std::string_view reason) {
    work_.barrier(name);
    if (wanted.keeps_rows && !work_.is_empty(work_.layouts.live(name))) {
      throw TransientError("mirror.held", fmt::format("{}, and a new table would lack the rows that the source no longer offers", reason),
                           {.hint = fmt::format("Save the rows of table {} that you need, and drop it.", name)});
    }
    Layout next = with_definition(layout, wanted);
    if (!layout.is_outdated) next.former_columns = layout.columns;
    next.is_outdated = true;
    work_.layouts.save(name, next);
  };
  if (layout.is_outdated && wanted.refills) return replace_later("its definition has changed");
  if (layout.is_outdated) {
    if (!layout.has_staging) redefine(name);
    facts = work_.inspect(layout.is_outdated ? work_.layouts.staging(name).name : name);
  }
  if (facts) narrow_key(*facts, layout, wanted);
  try {
    Migration(work_, with_known_types(wanted, layout), facts.value_or(TableFacts())).run();
  } catch (const OutcomeError& error) {
    if (error.outcome().scope != OutcomeScope::kRecord) throw;
    // The earlier events must not be held with this one, because they would not fit the table after its migration.
    work_.barrier(name);
    const bool may_replace = work_.options.create_tables && (work_.options.follow_migrations || !facts || !facts->columns);
    if (error.outcome().code != kValuesLost) throw;
    if (!may_replace) {
      throw TransientError("mirror.held", error.what(),
                           {.hint = "Drop the table and create it with the source's definition, or set `follow_migrations`."});
    }
    if (!wanted.refills) throw;
    replace_later(error.what());
  }
}

void Definitions::rename(const std::string& from, const std::string& to) {
  work_.barrier(to);
  drop_staging(from);
  Layout moved = before_swap(from);
  moved.moves_from = from;
  moved.moved_to.clear();
  moved.claims.clear();
  moved.staging_identity.clear();
  work_.layouts.save(to, moved);
  finish_rename(to);
}

void Definitions::finish_rename(const std::string& to) {
  Layout layout = work_.layouts.get(to);
  const std::string from = std::exchange(layout.moves_from, "");
  Layout old = work_.layouts.get(from);
  old.moved_to = to;
  work_.layouts.save(from, old);
  try {
    if (work_.inspect(from))
      work_.target.rename({.name = from, .columns = work_.layouts.live(to).columns, .native_types = layout.native_types}, to);
  } catch (const OutcomeError& error) {
    // A rename that was refused must not happen later, when the old name may belong to another table.
    if (error.outcome().scope == OutcomeScope::kRecord && work_.atomicity != Atomicity::kTransaction && !work_.inspect(to)) {
      old.moved_to.clear();
      work_.layouts.save(from, old);
      work_.layouts.save(to, {});
    }
    throw;
  }
  // The identity tells the events of an unfinished reload that the rename has dropped their staging table.
  work_.layouts.save(from, {.source_id = old.source_id, .staging_identity = old.staging_identity, .moved_to = to});
  layout.swapped_identity = work_.inspect(to).value_or(TableFacts()).identity;
  work_.layouts.save(to, layout);
}

std::string Definitions::remove(const std::string& table, const std::string& successor) {
  drop_staging(table);
  try {
    if (std::string obstacle = work_.target.remove(work_.layouts.live(table)); !obstacle.empty()) return obstacle;
  } catch (const OutcomeError& error) {
    if (error.outcome().scope != OutcomeScope::kRecord) throw;
    return error.what();
  }
  // As after a rename, the table does not count as dropped by its owner while the transaction has not committed.
  const Layout& old = work_.layouts.get(table);
  work_.layouts.save(table, {.source_id = old.source_id, .staging_identity = old.staging_identity, .moved_to = successor});
  return "";
}

void Definitions::begin_staging(const std::string& table) {
  drop_staging(table);
  work_.target.create(work_.layouts.staging(table));
  Layout layout = work_.layouts.get(table);
  layout.has_staging = true;
  layout.staging_identity = work_.inspect(work_.layouts.staging(table).name).value_or(TableFacts()).identity;
  work_.layouts.save(table, layout);
}

// A target that creates tables at their first write would hide the loss of the earlier rows.
void Definitions::check_staging(const std::string& table) {
  const std::string expected = work_.layouts.get(table).staging_identity;
  const std::string& staging = work_.layouts.staging(table).name;
  if (expected.empty()) return;
  if (const auto facts = work_.inspect(staging); facts && facts->identity == expected) return;
  throw TransientError(std::string(kValuesLost), fmt::format("the staging table {} was dropped during the reload", staging),
                       {.hint = "Request another snapshot."});
}

void Definitions::publish(const std::string& table) {
  work_.barrier(table);
  if (work_.layouts.get(table).has_staging) swap_in_staging(table);
}

void Definitions::drop_staging(const std::string& table) {
  work_.barrier(table);
  Layout layout = work_.layouts.get(table);
  // Without an identity, a repeated end of the reload would take an interrupted publication for a finished one.
  if (layout.has_staging && layout.staging_identity.empty()) layout.staging_identity = "given up";
  layout.has_staging = false;
  work_.layouts.save(table, layout);
  work_.target.drop(work_.layouts.staging(table));
}

void Definitions::redefine(const std::string& table) {
  work_.barrier(table);
  const Table& staging = work_.layouts.staging(table);
  work_.target.drop(staging);
  work_.target.create(staging);
  swap_in_staging(table);
}

}  // namespace sluice::mirror
