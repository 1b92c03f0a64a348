// SPDX-License-Identifier: Apache-2.0
#include "typed_target.hpp"

#include <algorithm>
#include <deque>

namespace sluice::mirror {
namespace {

TableColumn originals_of(const std::string& column) {
  return {.name = values::original_column(column), .type = {.kind = TypeKind::kString}};
}

}  // namespace

const TypedTable& TypedTarget::typed(const Table& table) {
  if (const auto found = tables_.find(table.name); found != tables_.end()) return found->second;
  return tables_.try_emplace(table.name, table, wrapped().stored_columns(table)).first->second;
}

std::vector<std::pair<std::string, std::string>> TypedTarget::take_all_reports() {
  collect_reports();
  return take_reports();
}

// Runs a call that may send the buffered operations. A rejected one explains the rows that the others of the same call have missed.
template <typename Call>
void TypedTarget::send(const Call& call) {
  collect_reports();
  try {
    call();
  } catch (...) {
    static_cast<void>(wrapped().take_reports());
    throw;
  }
}

// The originals move first, because the engine repeats the change only while the column itself is unchanged.
void TypedTarget::alter(const Table& table, const ColumnChange& change) {
  using enum ColumnChange::Kind;
  const TypedTable::Column* const column = typed(table).find(change.before.name);
  if ((change.kind == kDrop || change.kind == kRename) && column != nullptr && column->has_originals && !column->source_has_originals) {
    const Table before = typed(table).table;
    uncached().alter(before, {.kind = change.kind,
                              .before = originals_of(change.before.name),
                              .after = change.kind == kRename ? originals_of(change.after.name) : TableColumn()});
  }
  const Table before = typed(table).table;
  uncached().alter(before, change);
}

// It needs no barrier, because earlier records fit a table with one more column.
void TypedTarget::add_originals(const Table& table, const std::string& column) {
  const Table before = typed(table).table;
  flush();
  uncached().alter(before, {.after = originals_of(column)});
  if (const TypedTable::Column* const added = typed(table).find(column); added != nullptr && !added->has_originals) {
    throw TransientError("mirror.held", "a value does not fit column " + table.name + '.' + column,
                         {.hint = "Add a string column named " + added->original + " to keep such values, or widen the column."});
  }
}

// A target that copies the rows needs the same columns in both tables.
void TypedTarget::publish(const Table& staging, bool redefines) {
  const Table live{.name = staging.staging_for, .columns = staging.columns, .native_types = staging.native_types};
  const auto has_originals = [&](const Table& table, const std::string& name) {
    const TypedTable::Column* const column = typed(table).find(name);
    return column == nullptr ? std::nullopt : std::optional(column->has_originals);
  };
  for (const TableColumn& column : staging.columns) {
    const std::optional<bool> staged = redefines ? std::nullopt : has_originals(staging, column.name);
    if (staged && has_originals(live, column.name) == !*staged) add_originals(*staged ? live : staging, column.name);
  }
  const Table complete = typed(staging).table;
  uncached().publish(complete, redefines);
}

bool TypedTarget::write_block(const Table& table, const RowOperation& first, const BlockRows& rows) {
  const TypedTable& found = typed(table);
  // The target decodes a block itself, and would read the bits 101 as a decimal number.
  return !found.has_notation() && wrapped().write_block(found.table, first, rows);
}

std::optional<std::string> TypedTarget::decode(const TypedTable& found, const RowOperation& operation) {
  key_.decode(found, operation.key, decoder_);
  values_.decode(found, operation.values, decoder_);
  for (const TypedFields* const fields : {&key_, &values_}) {
    for (const TypedFields::Misfit& misfit : fields->misfits()) {
      if (misfit.changes_key()) throw values::key_misfit(found.table.live_name(), misfit.column->name);
      if (!misfit.column->has_originals) return misfit.column->name;
    }
  }
  return std::nullopt;
}

void TypedTarget::write(const Table& table, const RowOperation& operation) {
  const TypedTable* found = &typed(table);
  if (found->columns.empty()) return send([&] { wrapped().write(table, operation); });
  while (const auto column = decode(*found, operation)) {
    add_originals(table, *column);
    found = &typed(table);
  }
  for (const TypedFields::Misfit& misfit : values_.misfits()) misfits_.add(table.live_name(), misfit.column->name, misfit.fit);
  if (operation.key_is_whole_row) key_.add_originals();
  values_.add_originals();
  RowOperation decoded = operation;
  decoded.key = key_.fields();
  decoded.values = values_.fields();
  send([&] { wrapped().write(found->table, decoded); });
}

void TypedTarget::flush() {
  send([&] { wrapped().flush(); });
}

RowPage TypedTarget::read(const Table& table, const RowQuery& query) {
  const TypedTable& found = typed(table);
  if (found.columns.empty()) return wrapped().read(table, query);
  std::deque<TypedFields> decoded;
  std::vector<std::vector<Field>> matches;
  const auto is_not_stored = [](const TypedFields::Misfit& misfit) { return misfit.changes_key() || !misfit.column->has_originals; };
  for (const std::vector<Field>& match : query.matches) {
    TypedFields& fields = decoded.emplace_back();
    fields.decode(found, match, decoder_);
    if (std::ranges::any_of(fields.misfits(), is_not_stored)) continue;
    if (!query.matches_key) fields.add_originals();
    matches.push_back(fields.fields());
  }
  if (matches.empty() && !query.matches.empty()) return {};
  RowQuery typed_query = query;
  typed_query.matches = matches;
  RowPage page = wrapped().read(found.table, typed_query);
  restore_originals(found, checks_originals_, page);
  return page;
}

}  // namespace sluice::mirror
