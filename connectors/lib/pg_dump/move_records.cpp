// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/move_records.hpp"

#include <fmt/format.h>

#include "connectors/lib/postgres/private_table.hpp"

namespace sluice::pg_dump {

using postgres::Rows, postgres::string_literal;

// A move can create a schema that comes earlier in the search path.
MoveRecords::MoveRecords(postgres::Connection& sql) : sql_(sql) {
  const Rows found = sql_.query(
      "SELECT coalesce((SELECT relnamespace::regnamespace::text FROM pg_class WHERE oid = to_regclass('sluice_move')), "
      "quote_ident(current_schema()), 'public'), to_regclass('sluice_move') IS NOT NULL");
  schema_ = found.text(0, 0);
  exists_ = found.flag(0, 1);
}

std::map<std::string, std::string> MoveRecords::read(std::string_view kind) const {
  std::map<std::string, std::string> records;
  if (!exists_) return records;
  const Rows rows = sql_.query(fmt::format("SELECT name, value FROM {} WHERE kind = $1", table()), {std::string(kind)});
  for (int i = 0; i < rows.size(); ++i) records[rows.text(i, 0)] = rows.text(i, 1);
  return records;
}

void MoveRecords::create() {
  if (!exists_)
    postgres::create_private_table(sql_, table(), "(kind text, name text, value text, PRIMARY KEY (kind, name))",
                                   postgres::PrivateKind::kShared);
  exists_ = true;
}

std::string MoveRecords::set(std::string_view kind, std::string_view name, std::string_view value) {
  create();
  return fmt::format("INSERT INTO {} VALUES ({}, {}, {}) ON CONFLICT (kind, name) DO UPDATE SET value = excluded.value;", table(),
                     string_literal(kind), string_literal(name), string_literal(value));
}

std::string MoveRecords::erase(std::string_view kind, std::string_view name) const {
  return fmt::format("DELETE FROM {} WHERE kind = {} AND name = {};", table(), string_literal(kind), string_literal(name));
}

void MoveRecords::drop() {
  if (exists_ && read("unvalidated").empty()) sql_.query("DROP TABLE " + table());
}

}  // namespace sluice::pg_dump
