// SPDX-License-Identifier: Apache-2.0
#include "foreign_keys.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "target_table.hpp"

namespace sluice::postgres {
namespace {

constexpr const char* kValidationMark = "Sluice validates this key when its tables are current. ";
constexpr std::uint64_t kValidationIntervalNs = 5'000'000'000;
constexpr std::uint64_t kValidationShare = 20;

// The keys of table $1 that involve table $2. {0} is the table of the mirror's state. A partitioned table cannot have a key that is NOT
// VALID.
constexpr const char* kKeysToLift = R"(
    SELECT conparentid = 0
        AND (SELECT bool_and(relkind = 'r' AND pg_has_role(relowner, 'USAGE')) FROM pg_class WHERE oid IN (conrelid, confrelid))
        AND (conrelid = confrelid OR EXISTS (SELECT FROM {0}, pg_class c JOIN pg_namespace n ON n.oid = relnamespace
          WHERE c.oid IN (conrelid, confrelid) AND c.oid <> to_regclass($2) AND target = nspname || '.' || relname
            AND (state->>'held' <> '' OR state->>'frozen' = 'true'))),
      format('ALTER TABLE %s DROP CONSTRAINT %I', $1::text, conname),
      format('ALTER TABLE %1$s ADD CONSTRAINT %2$I %3$s%4$s; COMMENT ON CONSTRAINT %2$I ON %1$s IS %5$L;', $1, conname,
             pg_get_constraintdef(k.oid), CASE WHEN convalidated THEN ' NOT VALID' END,
             concat(CASE WHEN convalidated THEN $3::text END, obj_description(k.oid, 'pg_constraint')))
    FROM pg_constraint k WHERE contype = 'f' AND conrelid = to_regclass($1) AND to_regclass($2) IN (conrelid, confrelid))";

constexpr const char* kKeysToValidate = R"(
    SELECT format('ALTER TABLE %1$s VALIDATE CONSTRAINT %2$I; COMMENT ON CONSTRAINT %2$I ON %1$s IS %3$L', conrelid::regclass, conname,
                  substr(description, length($1) + 1))
    FROM pg_constraint k JOIN pg_description ON objoid = k.oid AND classoid = 'pg_constraint'::regclass
    WHERE contype = 'f' AND starts_with(description, $1) AND NOT EXISTS (
      SELECT FROM {0}, pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      WHERE c.oid IN (conrelid, confrelid) AND target = nspname || '.' || relname
        AND (state->>'held' <> '' OR 'true' IN (state->>'frozen', state->>'loading'))))";

}  // namespace

void ForeignKeys::start_transaction() {
  examined_.clear();
  served_.clear();
  restore_.clear();
}

void ForeignKeys::note_violation(const SqlError& error) {
  if (!error.object().table.empty()) violated_.insert(quote(error.object().schema) + '.' + quote(error.object().table));
}

void ForeignKeys::lift(const std::string& table, const std::function<void()>& before_ddl) {
  examined_.insert(table);
  for (const std::string& referencing : violated_) {
    const Rows keys = sql_.query(fmt::format(kKeysToLift, sql::kTablesTable), {referencing, table, kValidationMark});
    for (int i = 0; i < keys.size(); ++i) {
      served_.insert(referencing);
      if (!keys.flag(i, 0)) continue;
      before_ddl();
      run_ddl(sql_, keys.text(i, 1));
      restore_ += keys.view(i, 2);
    }
  }
}

void ForeignKeys::restore(const std::function<void()>& before_ddl) {
  if (restore_.empty()) return;
  before_ddl();
  sql_.query(std::exchange(restore_, {}));
  examined_.clear();
}

void ForeignKeys::committed() {
  for (const std::string& table : std::exchange(served_, {})) violated_.erase(table);
}

void ForeignKeys::validate() {
  const std::uint64_t start = context_.monotonic_ns();
  if (start < next_validation_ns_) return;
  const Rows keys = sql_.query(fmt::format(kKeysToValidate, sql::kTablesTable), {kValidationMark});
  for (int i = 0; i < keys.size(); ++i) {
    try {
      sql_.query("SET LOCAL lock_timeout = '200ms'; " + keys.text(i, 0));
    } catch (const SqlError& error) {
      context_.log(LogLevel::kDebug, fmt::format("cannot validate a foreign key yet: {}", error.what()));
    }
  }
  const std::uint64_t end = context_.monotonic_ns();
  next_validation_ns_ = end + std::max(kValidationIntervalNs, (end - start) * kValidationShare);
}

}  // namespace sluice::postgres
