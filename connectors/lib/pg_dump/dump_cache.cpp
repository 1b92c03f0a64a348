// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/dump_cache.hpp"

#include <mutex>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "connectors/lib/pg_dump/dump_program.hpp"

namespace sluice::pg_dump {
namespace {

constexpr std::size_t kCachedDumpBytesMax = std::size_t{16} << 20U;

// Returns a query whose result changes with every definition, because each writes or deletes a row of a catalog.
constexpr const char* kCatalogVersionQuery = R"(
    SELECT 'SELECT concat_ws('' '', pg_postmaster_start_time(), quote_ident(current_database()), quote_ident(current_user), count(*), '
      'sum(hashtextextended(v, 0))) FROM (SELECT oid || '' '' || rolname AS v FROM pg_roles'
      || string_agg(format(' UNION ALL SELECT xmin || ctid::text FROM pg_catalog.%I', relname), '') || ') t'
    FROM pg_class WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind = 'r' AND NOT relisshared
      AND relname !~ '^pg_(statistic|statistic_ext_data|largeobject.*)$' AND has_table_privilege(oid, 'SELECT'))";

class LastDump {
 public:
  std::optional<std::string> find(const std::string& version) {
    const std::lock_guard lock(mutex_);
    return version == version_ ? std::optional(text_) : std::nullopt;
  }

  void keep(const std::string& version, const std::string& text) {
    if (text.size() > kCachedDumpBytesMax) return;
    const std::lock_guard lock(mutex_);
    version_ = version;
    text_ = text;
  }

 private:
  std::mutex mutex_;
  std::string version_;
  std::string text_;
};

// Empty if the server refuses.
std::string export_snapshot(postgres::Connection& sql) {
  try {
    return sql.query("SELECT pg_export_snapshot()").text(0, 0);
  } catch (const postgres::SqlError&) {
    return "";
  }
}

}  // namespace

// The version and the dump share a snapshot, so the cache cannot keep an object that existed only between the two.
std::string current_dump(postgres::Connection& sql, const Context& context, const std::vector<std::string>& excluded) {
  static LastDump last;
  const std::string query = sql.query(fmt::format("BEGIN ISOLATION LEVEL REPEATABLE READ; {}", kCatalogVersionQuery)).text(0, 0);
  const std::string version = fmt::format("{} {}", sql.query(query).view(0, 0), fmt::join(excluded, " "));
  std::optional<std::string> text = last.find(version);
  if (const std::string snapshot = text ? "" : export_snapshot(sql); !snapshot.empty()) {
    text = dump_schema(sql, context, excluded, snapshot);
    if (text) last.keep(version, *text);
  }
  sql.query("ROLLBACK");
  return text ? *std::move(text) : dump_schema(sql, context, excluded, "").value_or("");
}

}  // namespace sluice::pg_dump
