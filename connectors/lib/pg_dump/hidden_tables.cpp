// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/hidden_tables.hpp"

#include <fmt/format.h>

#include "connectors/lib/pg_dump/move_records.hpp"

namespace sluice::pg_dump {

void hide_new_table(postgres::Connection& sql, const Context& context, const std::string& table) {
  if (!sql.read(kHasMoveRecords).flag(0, 0)) return;
  if (!MoveRecords(sql).read("sink").contains(std::string(context.connector_key()))) return;
  sql.query(fmt::format("ALTER TABLE {0} ENABLE ROW LEVEL SECURITY; CREATE POLICY sluice_move ON {0} USING (false)", table));
}

void reveal_table(const Definition& source, const SchemaDiff& diff, std::vector<std::string>& statements) {
  const std::string name = source.key.substr(source.key.find(' ') + 1);
  const std::string security = "ROW SECURITY " + name;
  if (diff.find(security) == nullptr) return;
  const bool is_marked = diff.find(fmt::format("POLICY {} sluice_move", name)) != nullptr;
  std::string statement;
  if (source.lacks_row_security && (is_marked || diff.was_created(security)))
    statement = fmt::format("ALTER TABLE {} DISABLE ROW LEVEL SECURITY;", source.object);
  if (is_marked) sql::append_item(statement, fmt::format("DROP POLICY sluice_move ON {};", source.object), "\n");
  if (!statement.empty()) statements.push_back(std::move(statement));
}

}  // namespace sluice::pg_dump
