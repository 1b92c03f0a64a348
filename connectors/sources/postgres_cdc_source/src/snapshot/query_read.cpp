// SPDX-License-Identifier: Apache-2.0
#include "snapshot/query_read.hpp"

#include "connectors/lib/cdc/name_pattern.hpp"

namespace sluice::postgres {

std::optional<QueryRead> QueryRead::of_view(Connection& connection, const std::string& entry) {
  const cdc::NamePattern pattern = cdc::NamePattern::parse(entry).value();
  const Rows found = connection.query(R"(
      SELECT c.oid, nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      WHERE relkind IN ('v', 'm', 'f') AND relname = $2::name AND (nspname = $1::name OR $1 = '' AND pg_table_is_visible(c.oid)))",
                                      {pattern.size() > 1 ? pattern.part(pattern.size() - 2) : "", pattern.part(pattern.size() - 1)});
  if (found.empty()) return std::nullopt;
  const TableName view{.oid = static_cast<Oid>(found.number(0, 0)), .schema = found.text(0, 1), .name = found.text(0, 2)};
  return QueryRead{.name = view, .sql = "SELECT * FROM " + view.sql()};
}

void QueryRead::describe(Connection& connection) {
  connection.require(PQsendPrepare(connection.get(), "", sql.c_str(), 0, nullptr) == 1);
  connection.finish();
  connection.require(PQsendDescribePrepared(connection.get(), "") == 1);
  columns = result_columns(connection.finish());
}

}  // namespace sluice::postgres
