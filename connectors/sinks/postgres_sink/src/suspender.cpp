// SPDX-License-Identifier: Apache-2.0
#include "suspender.hpp"

#include <fmt/format.h>

#include "connectors/lib/postgres/private_table.hpp"
#include "suspended_objects.hpp"
#include "target_table.hpp"

namespace sluice::postgres {
namespace {

constexpr Duration kSuspendedStatusInterval{10'000};

// Release 0.3.0 put this before the comment of a valid key that it had made NOT VALID.
constexpr const char* kValidationMark = "Sluice validates this key when its tables are current. ";

// The table `c` and its partitions. pg_partition_tree would lock them.
constexpr const char* kTableTree = R"(
    CASE WHEN c.relkind <> 'p' THEN ARRAY[c.oid] ELSE ARRAY(
      WITH RECURSIVE tree (oid) AS (SELECT c.oid UNION ALL SELECT inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid)
      TABLE tree) END)";

// The objects that act on table $1, with the statement that suspends each, which is null if the user may not. $2 is Suspender::suspend's
// `empties`. The columns from `relation` on are those of the record. A key on a partitioned table has a row for each partition too, whose
// statement is empty.
constexpr const char* kSuspensionPlan = R"(
    WITH RECURSIVE target AS (SELECT c.*, {tree} AS tree FROM pg_class c WHERE oid = to_regclass($1)),
    triggers AS (
      SELECT t.*, (SELECT contype FROM pg_constraint k WHERE k.oid = tgconstraint) FROM pg_trigger t
      WHERE tgrelid = ANY ((SELECT tree FROM target)::oid[]) AND tgenabled::text IN {active}),
    above AS (
      SELECT oid, conparentid, conrelid, conrelid = ANY ((SELECT tree FROM target)::oid[]) AS is_own FROM pg_constraint
      WHERE oid = ANY (ARRAY(SELECT tgconstraint FROM triggers WHERE contype = 'f'))
      UNION SELECT k.oid, k.conparentid, k.conrelid, is_own FROM above JOIN pg_constraint k ON k.oid = above.conparentid),
    keys AS (
      SELECT oid AS top, oid FROM above WHERE conparentid = 0 AND (is_own OR $2 OR EXISTS (
        SELECT FROM {tables}, pg_class c JOIN pg_namespace n ON n.oid = relnamespace
        WHERE c.oid = ANY (conrelid || ARRAY(SELECT inhrelid FROM pg_inherits WHERE inhparent = conrelid))
          AND split_part({tables}.target, ' from ', 1) = nspname || '.' || relname AND state->>'retired' IS DISTINCT FROM 'true'))
      UNION SELECT top, k.oid FROM keys JOIN pg_constraint k ON conparentid = keys.oid
      WHERE confrelid = (SELECT confrelid FROM pg_constraint WHERE oid = top)),
    objects (relation, kind, name, off, action, is_allowed, comment, validates, parent, parts) AS (
      SELECT tgrelid, 'trigger', tgname::text, format('DISABLE TRIGGER %I', tgname),
        format('ENABLE %sTRIGGER %I', CASE tgenabled WHEN 'A' THEN 'ALWAYS ' WHEN 'R' THEN 'REPLICA ' END, tgname),
        true, NULL, false, NULL::oid, NULL::jsonb
      FROM triggers WHERE coalesce(contype, 't') = 't'
      UNION ALL
      SELECT ev_class, 'rule', rulename, format('DISABLE RULE %I', rulename),
        format('ENABLE %sRULE %I', CASE ev_enabled WHEN 'A' THEN 'ALWAYS ' WHEN 'R' THEN 'REPLICA ' END, rulename),
        true, NULL, false, NULL, NULL
      FROM target JOIN pg_rewrite ON ev_class = target.oid WHERE ev_type <> '1' AND ev_enabled::text IN {active}
      UNION ALL
      SELECT oid, 'row security', '', 'NO FORCE ROW LEVEL SECURITY', 'FORCE ROW LEVEL SECURITY', true, NULL, false, NULL, NULL
      FROM target WHERE row_security_active(oid) AND pg_has_role(relowner, 'USAGE')
      UNION ALL
      SELECT conrelid, 'foreign key', conname, CASE WHEN k.oid = top THEN format('DROP CONSTRAINT %I', conname) END,
        format('ADD CONSTRAINT %I %s', conname, definition),
        bool_and(has_table_privilege(confrelid, 'REFERENCES') AND pg_has_role(relowner, 'USAGE')) OVER (PARTITION BY top),
        CASE WHEN is_marked THEN nullif(substr(remark, length($3) + 1), '') ELSE remark END, convalidated OR is_marked, confrelid,
        CASE WHEN starts_with(definition, head) THEN jsonb_build_object('tables', conrelid || ' ' || confrelid, 'columns', conkey::text,
          'parent_columns', confkey::text, 'options', substr(definition, length(head) + 1)) END
      FROM keys JOIN pg_constraint k USING (oid) JOIN pg_class c ON c.oid = conrelid,
        regexp_replace(pg_get_constraintdef(k.oid), ' NOT VALID$', '') definition, obj_description(k.oid, 'pg_constraint') remark,
        coalesce(starts_with(remark, $3), false) is_marked, LATERAL (SELECT {head} AS head) h)
    SELECT CASE WHEN is_allowed AND relkind IN ('r', 'p') AND pg_has_role(relowner, 'USAGE') AND coalesce(
          has_table_privilege(to_regclass('{suspended}'), 'INSERT'), has_schema_privilege(current_schema(), 'CREATE')) THEN
        concat('ALTER TABLE ' || CASE WHEN kind = 'foreign key' THEN '' ELSE 'ONLY ' END || relation::regclass || ' ' || off || ';') END,
      format('%s %I', kind, name),
      format('(%L, %L, %L, %L, %L, %L, %L, %L, %L)', $4::text, relation, kind, name, action, comment, validates, parent, parts),
      kind = 'foreign key'
    FROM objects JOIN pg_class c ON c.oid = relation ORDER BY kind DESC, relation, name)";

// A key that was restored but not yet validated is still to be validated.
constexpr const char* kRecordSuspensions = R"(
    INSERT INTO {0} AS old (connector, relation, kind, name, action, comment, validates, parent, parts) VALUES {1}
    ON CONFLICT (relation, kind, name) DO UPDATE SET connector = excluded.connector, action = excluded.action, comment = excluded.comment,
      validates = old.validates OR excluded.validates, parent = excluded.parent, parts = excluded.parts, restored = false;)";

// regclass follows a renamed table, and survives a dump.
constexpr const char* kSuspendedColumns = R"(
    (connector text NOT NULL, relation regclass, kind text, name text, action text NOT NULL, comment text,
      validates boolean NOT NULL, parent regclass, parts jsonb, restored boolean NOT NULL DEFAULT false,
      PRIMARY KEY (relation, kind, name)))";

}  // namespace

std::string Suspender::fingerprint_sql() {
  return fmt::format(R"(concat(
      (SELECT string_agg(oid::text, ' ' ORDER BY oid) FROM pg_trigger WHERE tgrelid = ANY ({0}) AND tgenabled::text IN {1}),
      (SELECT string_agg('r' || oid, '' ORDER BY oid) FROM pg_rewrite WHERE ev_class = c.oid AND ev_enabled::text IN {1}),
      CASE WHEN row_security_active(c.oid) THEN 's' END))",
                     kTableTree, kActiveStates);
}

Rows Suspender::plan(const std::string& table, bool empties) {
  return sql_.query(fmt::format(fmt::runtime(kSuspensionPlan), fmt::arg("tree", kTableTree), fmt::arg("active", kActiveStates),
                                fmt::arg("tables", sql::kTablesTable), fmt::arg("suspended", sql::kSuspendedTable),
                                fmt::arg("head", foreign_key_head_sql("conrelid", "conkey", "confrelid", "confkey"))),
                    {table, empties ? "t" : "f", kValidationMark, std::string(context_.connector_key())});
}

bool Suspender::has_active_objects(const sql::TargetName& target) const {
  const auto known = fingerprints_.find(target);
  return known == fingerprints_.end() || !known->second.empty();
}

void Suspender::examine(const sql::TargetName& target, const std::string& table, std::string_view fingerprint) {
  if (const auto known = fingerprints_.find(target); known != fingerprints_.end() && known->second == fingerprint) return;
  const Rows objects = fingerprint.empty() ? Rows() : plan(table, /*empties=*/false);
  fingerprints_[target] = fingerprint;
  due_.erase(target);
  std::string_view remaining;
  for (int i = 0; i < objects.size(); ++i) {
    if (!objects.is_null(i, 0)) due_.insert(target);
    if (objects.is_null(i, 0) && remaining.empty() && (warns_of_keys_ || !objects.flag(i, 3))) remaining = objects.view(i, 1);
  }
  warn(target, remaining);
}

void Suspender::warn(const sql::TargetName& target, std::string_view object) {
  if (object.empty()) return context_.clear_condition("postgres.triggers", target.label());
  const bool is_replica = sql_.query("SHOW session_replication_role").view(0, 0) == "replica";
  const std::string grant =
      fmt::format("run GRANT SET ON PARAMETER session_replication_role TO {} (PostgreSQL 15 and later), or ", quote(PQuser(sql_.get())));
  context_.set_condition(
      {.code = "postgres.triggers",
       .subject = target.label(),
       .text = fmt::format("table {} has {}, which can change mirrored rows, and the user may not turn it off", target.label(), object),
       .hint = fmt::format("Connect as the table's owner, or {}remove it. Then restart the connector, and run `sluice mirror verify "
                           "--repair`. `fire_triggers = true` accepts its effects.",
                           is_replica ? "" : grant)});
}

void Suspender::suspend(const sql::TargetName& target, const std::string& table, bool empties) {
  // Two workers can want the same key, or each a key to the other's table.
  sql_.query("SELECT pg_advisory_xact_lock(hashtext('sluice_ddl'))");
  const Rows objects = plan(table, empties);
  std::string statements;
  std::string records;
  for (int i = 0; i < objects.size(); ++i) {
    if (objects.is_null(i, 0)) continue;
    statements += objects.view(i, 0);
    append_item(records, objects.text(i, 2));
  }
  // The transaction may be rolled back, so the next one looks again.
  fingerprints_.erase(target);
  due_.erase(target);
  if (records.empty()) return;
  has_suspended_ = true;
  next_show_ns_ = 0;
  if (!has_suspended_table(sql_)) create_private_table(sql_, std::string(sql::kSuspendedTable), kSuspendedColumns);
  sql_.query(fmt::format(kRecordSuspensions, sql::kSuspendedTable, records));
  // A mirror holds a locked table and retries. A one-off job would fail instead, so it waits longer.
  context_.is_one_off() ? static_cast<void>(sql_.query(statements)) : run_ddl(sql_, statements);
}

void Suspender::adopt(const std::string& table) {
  if (!has_suspended_table(sql_)) return;
  sql_.enqueue(fmt::format("UPDATE {} SET connector = $2 FROM pg_class c WHERE c.oid = to_regclass($1) "
                           "AND connector <> $2 AND relation::oid = ANY ({}) RETURNING 1",
                           sql::kSuspendedTable, kTableTree),
               {table, std::string(context_.connector_key())}, [this](const Rows& adopted) {
                 if (!adopted.empty()) next_show_ns_ = 0;
               });
}

void Suspender::show() {
  if (context_.monotonic_ns() < next_show_ns_) return;
  const std::string key(context_.connector_key());
  const std::string counts = SuspendedObjects(sql_, context_).summary();
  has_suspended_ = !counts.empty();
  next_show_ns_ = has_suspended_ ? deadline_after(context_, kSuspendedStatusInterval) : UINT64_MAX;
  if (!has_suspended_) return context_.clear_condition("postgres.suspended");
  context_.set_condition(
      {.code = "postgres.suspended",
       .severity = Severity::kInfo,
       .text = fmt::format("the sink has suspended {} at the target, so that mirrored rows stay exact; table {} lists them", counts,
                           sql::kSuspendedTable),
       .hint =
           fmt::format(R"(`sluice mirror cutover` restores them. Without a cut-over, pause the connector, and POST {{"step":"restore"}} )"
                       R"(and then {{"step":"validate"}} to /api/v1/connectors/{}/actions/load_target. To mirror with them, set )"
                       "`fire_triggers = true`.",
                       key)});
}

}  // namespace sluice::postgres
