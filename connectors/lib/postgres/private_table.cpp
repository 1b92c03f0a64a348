// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/private_table.hpp"

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr const char* kGranteeName = "CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END";

// The default privileges of other roles for the row `c` of pg_class.
constexpr const char* kDefaultGrants = R"(
    SELECT d.* FROM pg_default_acl, aclexplode(defaclacl) d
    WHERE defaclrole = c.relowner AND defaclobjtype = 'r' AND defaclnamespace IN (0, c.relnamespace) AND d.grantee <> c.relowner)";

constexpr const char* kRevokeAllGrants = R"(
    SELECT (SELECT string_agg(DISTINCT format('REVOKE ALL ON %s FROM %s CASCADE;', r.oid::regclass, {name}), '')
            FROM pg_class r, aclexplode(r.relacl) WHERE grantee <> r.relowner AND r.oid = ANY (c.oid || ARRAY(
              SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = 'pg_class'::regclass
                AND refobjid = c.oid AND deptype = 'i')))
    FROM pg_class c WHERE c.oid = to_regclass({table}) AND pg_has_role(c.relowner, 'USAGE'))";

constexpr const char* kRevokeDefaultGrants = R"(
    SELECT string_agg(DISTINCT format('REVOKE ALL ON %s FROM %s CASCADE;', c.oid::regclass, {name}), '')
    FROM pg_class c, aclexplode(relacl) g
    WHERE c.oid = to_regclass({table}) AND pg_has_role(relowner, 'USAGE') AND obj_description(c.oid, 'pg_class') IS NULL
      AND g.grantee IN (SELECT grantee FROM ({defaults}) defaults)
      AND NOT EXISTS (SELECT FROM aclexplode(relacl) w, pg_roles u
        WHERE w.grantee = g.grantee AND w.privilege_type = 'INSERT' AND rolcanlogin AND NOT pg_has_role(u.oid, relowner, 'USAGE')
          AND (w.grantee = 0 OR pg_has_role(u.oid, w.grantee, 'USAGE')))
    HAVING count(*) > 0)";

constexpr const char* kGrantDefaults = R"(
    SELECT string_agg(format('GRANT %s ON %s TO %s%s;', privilege_type, c.oid::regclass, {name},
                             CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END), '' ORDER BY grantee)
    FROM pg_class c, LATERAL ({defaults}) defaults WHERE c.oid = to_regclass({table}) HAVING count(*) > 0)";

// Each of the queries above returns its statements in one row, or no row if the table must stay as it is.
std::string privilege_query(const char* query, const std::string& table) {
  return fmt::format(fmt::runtime(query), fmt::arg("name", kGranteeName), fmt::arg("defaults", kDefaultGrants),
                     fmt::arg("table", string_literal(table)));
}

// The comment tells the table from one of an earlier release. Its lock also orders concurrent revocations, which would fail.
std::string marking_statements(const std::string& table, const Rows& changes) {
  return changes.empty() ? "" : fmt::format("COMMENT ON TABLE {} IS 'Private table of Sluice'; {}", table, changes.view(0, 0));
}

void mark_and_revoke(Connection& sql, const char* query, const std::string& table) {
  if (const Rows changes = sql.query(privilege_query(query, table)); !changes.empty()) sql.query(marking_statements(table, changes));
}

}  // namespace

void create_private_table(Connection& sql, const std::string& table, std::string_view definition, PrivateKind kind) {
  // IF NOT EXISTS alone fails when two workers race.
  const std::string statement =
      kind == PrivateKind::kShared
          ? fmt::format("SELECT pg_advisory_xact_lock(hashtext('sluice_offsets')); CREATE TABLE IF NOT EXISTS {} {}", table, definition)
          : fmt::format("CREATE TABLE {} {}", table, definition);
  const bool begins = !sql.in_transaction();
  try {
    const Rows changes = sql.query(fmt::format("{}{}; {}", begins ? "BEGIN; " : "", statement, privilege_query(kRevokeAllGrants, table)));
    sql.query(marking_statements(table, changes) + (begins ? "COMMIT" : ""));
  } catch (const SqlError&) {
    if (begins && PQtransactionStatus(sql.get()) == PQTRANS_INERROR) sql.query("ROLLBACK");
    throw;
  }
}

std::string create_tables_to_make_private(Connection& sql, const std::vector<std::pair<std::string, std::string>>& tables,
                                          bool is_unlogged) {
  std::vector<std::shared_ptr<const Rows>> changes;
  for (const auto& [table, definition] : tables) {
    sql.enqueue(fmt::format("CREATE {}TABLE {} {}", is_unlogged ? "UNLOGGED " : "", table, definition));
    changes.push_back(sql.later(privilege_query(kRevokeAllGrants, table)));
  }
  sql.settle();
  std::string statements;
  for (std::size_t i = 0; i < tables.size(); ++i) statements += marking_statements(tables[i].first, *changes[i]);
  return statements;
}

void make_private(Connection& sql, const std::string& table) {
  mark_and_revoke(sql, kRevokeAllGrants, table);
}

void revoke_default_privileges(Connection& sql, const std::string& table) {
  mark_and_revoke(sql, kRevokeDefaultGrants, table);
}

void grant_default_privileges(Connection& sql, const std::string& table) {
  if (const Rows changes = sql.read_once(privilege_query(kGrantDefaults, table)); !changes.empty()) sql.query(changes.text(0, 0));
}

}  // namespace sluice::postgres
