// SPDX-License-Identifier: Apache-2.0
#include "deferred_keys.hpp"

#include <fmt/format.h>

#include "connectors/lib/pg_dump/actions.hpp"
#include "connectors/lib/postgres/stored_text.hpp"
#include "connectors/lib/sql/key_order.hpp"
#include "target_table.hpp"

namespace sluice::postgres {
namespace {

// The other tables wait during a build, so a failed one pauses for this multiple of its duration.
constexpr std::uint64_t kFailedBuildPause = 10;

// A publication's readers need the key, and a build needs temporary files. The other conditions find a key that the table's owner has
// customized, or a partition's own key that the table has adopted.
constexpr const char* kDroppableKey = R"(
    SELECT conname FROM pg_constraint k JOIN pg_index ON indexrelid = conindid JOIN pg_class x ON x.oid = conindid
      JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE conrelid = $1::regclass AND contype = 'p' AND NOT c.relhastriggers AND current_setting('temp_file_limit') = '-1'
      AND NOT EXISTS (SELECT FROM pg_publication_tables WHERE schemaname = nspname AND tablename = c.relname)
      AND conname = c.relname || '_pkey' AND NOT indisreplident AND NOT indisclustered AND x.reloptions IS NULL
      AND NOT EXISTS (SELECT FROM pg_partition_tree(conindid) JOIN pg_index p ON p.indexrelid = relid WHERE level > 0 AND p.xmin <> x.xmin)
      AND x.reltablespace = c.reltablespace AND NOT EXISTS (SELECT FROM pg_description WHERE objoid IN (k.oid, x.oid)))";

constexpr const char* kTableLackingKey =
    "SELECT oid, relkind = 'r' FROM pg_class c WHERE oid = to_regclass($1) AND relkind IN ('r', 'p') "
    "  AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)";

// The server abandons the build of a killed sink, whose locks would block its successor. Not every server has this setting.
constexpr const char* kKeyBuildSettings =
    "SELECT set_config(name, '1s', true) FROM pg_settings WHERE name = 'client_connection_check_interval' AND version() LIKE '%linux%'";

// Rows are compared as text, because some types have no equality.
constexpr const char* kDeleteRepeatedRows = R"(
    DELETE FROM {0} WHERE (tableoid, ctid) IN (
      SELECT part, place FROM (
        SELECT tableoid AS part, ctid AS place, row_number() OVER (PARTITION BY ROW(t.*)::text COLLATE "C") AS number FROM {0} t
        WHERE ({1}) IN (SELECT {1} FROM {0} GROUP BY {1} HAVING count(*) > 1)) copies
      WHERE number > 1))";

}  // namespace

bool DeferredKeys::drop(const std::string& table, const std::function<void()>& expect_reads) {
  const Rows key = sql_.query(kDroppableKey, {table});
  if (key.empty()) return false;
  try {
    sql_.enqueue("SAVEPOINT sluice_key");
    sql_.enqueue(fmt::format("LOCK TABLE {} NOWAIT", table));
    sql_.enqueue(fmt::format("ALTER TABLE {} DROP CONSTRAINT {}", table, quote(key.view(0, 0))));
    expect_reads();
    sql_.enqueue("RELEASE sluice_key");
    sql_.settle();
    return true;
  } catch (const SqlError&) {
    sql_.query("ROLLBACK TO sluice_key; RELEASE sluice_key");
    return false;
  }
}

void DeferredKeys::expect_build(const std::string& table) {
  sql_.expect(kTableLackingKey, {table});
}

void DeferredKeys::build(const std::string& table, const sql::TrackedTable& tracked, bool discards_rows) {
  const Rows lacking = sql_.read(kTableLackingKey, {table});
  if (lacking.empty()) return;
  const std::string own_rows = (lacking.flag(0, 1) ? "ONLY " : "") + table;
  if (const auto last = failures_.find(table); last != failures_.end() && !discards_rows && context_.monotonic_ns() < last->second.retry_ns)
    throw ConnectorError("postgres.setup", last->second.text, {.hint = last->second.hint});
  failures_.erase(table);
  context_.log(LogLevel::kInfo, "building the primary key of table " + table);
  // A mirror holds a locked table and retries. A one-off job would fail instead.
  if (context_.is_one_off()) {
    sql_.query_without_timeout(fmt::format("{}; {}; SET LOCAL lock_timeout = 0; LOCK TABLE {}; SET LOCAL lock_timeout = '{}'",
                                           kKeyBuildSettings, pg_dump::kRaiseIndexMemory, own_rows, kMirrorLockTimeout));
  } else {
    run_ddl(sql_, fmt::format("{}; LOCK TABLE {}", kKeyBuildSettings, own_rows));
  }
  if (discards_rows && lacking.view(0, 0) == tracked.identity) sql_.query("TRUNCATE " + own_rows);
  const std::string key = key_list(table, tracked);
  const std::uint64_t start = context_.monotonic_ns();
  try {
    add_key(table, own_rows, key);
  } catch (const SqlError& error) {
    // A duplicate, or a key that is too large for an index or for the disk.
    if (!error.sqlstate().starts_with("23") && !error.sqlstate().starts_with("53") && !error.sqlstate().starts_with("54")) throw;
    const std::uint64_t end = context_.monotonic_ns();
    Failure& failure = failures_[table];
    failure = {.text = fmt::format("cannot add the primary key ({}) to table {} after loading it: {}", key, table, error.what()),
               .hint = error.sqlstate().starts_with("53")
                           ? "Give the server more space for the index and its sort."
                           : "Delete the wrong row at the target, or correct it at the source and copy the table again.",
               .retry_ns = end + ((end - start) * kFailedBuildPause)};
    throw ConnectorError("postgres.setup", failure.text, {.hint = failure.hint});
  }
}

// The table's owner may have renamed a column. The numbers are invalid in a table that was restored from a dump.
std::string DeferredKeys::key_list(const std::string& table, const sql::TrackedTable& tracked) {
  std::string list;
  for (const sql::TrackedColumn& column : sql::ordered_key(tracked.columns)) {
    const Rows current =
        sql_.query("SELECT attname FROM pg_attribute WHERE attrelid = $1::regclass AND attrelid = $2 AND attnum = $3 AND NOT attisdropped",
                   {table, tracked.identity, std::to_string(column.number)});
    append_item(list, quote(current.empty() ? stored_name(column.target_name()) : current.view(0, 0)));
  }
  return list;
}

void DeferredKeys::add_key(const std::string& table, const std::string& own_rows, const std::string& key) {
  const std::string add = fmt::format("ALTER TABLE {} ADD PRIMARY KEY ({}); RELEASE sluice_key", table, key);
  try {
    sql_.query_without_timeout("SAVEPOINT sluice_key; " + add);
  } catch (const SqlError& error) {
    if (error.sqlstate() != "23505") throw;
    sql_.query_without_timeout(fmt::format("ROLLBACK TO sluice_key; {}; {}", fmt::format(kDeleteRepeatedRows, own_rows, key), add));
  }
}

}  // namespace sluice::postgres
