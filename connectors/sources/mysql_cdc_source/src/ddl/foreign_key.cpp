// SPDX-License-Identifier: Apache-2.0
#include "ddl/foreign_key.hpp"

#include <tuple>

namespace sluice::mysql_cdc {
namespace {

std::vector<std::string> take_column_list(Tokens& in) {
  std::vector<std::string> names;
  for (Tokens item : in.take_group().items()) names.push_back(lower_case(item.take().text));
  return names;
}

// InnoDB treats SET DEFAULT as RESTRICT.
ForeignKey::Action action_after(Tokens in, std::string_view event) {
  using enum ForeignKey::Action;
  if (!in.skip_past(event)) return kNone;
  return in.at({"cascade"}) ? kCascade : in.at({"set null"}) ? kSetNull : kNone;
}

// `in` is the definition of a constraint or column.
void read_foreign_key(Tokens in, const TableName& table, KeyChanges& changes) {
  if (!in.has({"references"})) return;
  ForeignKey key{.child = table};
  if (in.accept("constraint")) {
    in.accept("if not exists");
    if (!in.at({"foreign key"})) key.name = lower_case(in.take().text);
  }
  if (in.accept("foreign key")) {
    while (!in.empty() && !in.at({"("})) in.take();
    key.columns = take_column_list(in);
  } else {
    key.columns = {lower_case(in.take().text)};
  }
  in.skip_past("references");
  key.parent = take_table(in, table.database);
  key.referenced = take_column_list(in);
  key.on_delete = action_after(in, "on delete");
  key.on_update = action_after(in, "on update");
  key.is_doubtful = key.columns.empty() || key.referenced.size() != key.columns.size();
  if (key.is_doubtful) key.referenced.clear();
  if (key.on_delete != ForeignKey::Action::kNone || key.on_update != ForeignKey::Action::kNone) changes.added.push_back(std::move(key));
}

void read_key_clause(Tokens in, const TableName& table, KeyChanges& changes) {
  if (in.accept_any({"drop foreign key", "drop constraint"})) {
    in.accept("if exists");
    changes.dropped.push_back(lower_case(in.take().text));
    return;
  }
  const bool renames = in.at({"change"});
  if (!in.accept_any({"add", "modify", "change"})) return;
  in.accept("column");
  in.accept_any({"if not exists", "if exists"});
  if (renames) in.take();
  for (const Tokens item : in.at({"("}) ? in.take_group().items() : std::vector{in}) read_foreign_key(item, table, changes);
}

}  // namespace

bool ForeignKey::is_same(const ForeignKey& other) const {
  return std::tie(child, columns, parent, referenced, on_delete, on_update) ==
         std::tie(other.child, other.columns, other.parent, other.referenced, other.on_delete, other.on_update);
}

KeyChanges key_changes(Tokens statement, const TableName& table) {
  KeyChanges changes;
  while (statement.accept("set statement")) statement.skip_past("for");
  const bool creates = statement.at({"create"});
  if (!statement.skip_past("table")) return changes;
  statement.accept_any({"if not exists", "if exists"});
  take_table(statement, "");
  if (!statement.accept("nowait") && statement.accept("wait")) statement.take();
  for (const Tokens item : (creates ? statement.take_group() : statement).items())
    creates ? read_foreign_key(item, table, changes) : read_key_clause(item, table, changes);
  return changes;
}

}  // namespace sluice::mysql_cdc
