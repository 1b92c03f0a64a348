// SPDX-License-Identifier: Apache-2.0
#include "offset_store.hpp"

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::string_view kSamePartition = "connector = $1 AND topic = $2 AND partition = $3 AND incarnation = $4";

}  // namespace

OffsetStore::Key OffsetStore::key(std::string_view connector, const Assignment& part) {
  return {std::string(connector), fmt::format("{}/{}", part.stream(), part.topic()), std::to_string(part.partition()),
          std::to_string(part.incarnation()), part.cluster_id()};
}

void OffsetStore::check() {
  const Rows allowed = sql_.query(
      "SELECT coalesce(bool_and(has_table_privilege(to_regclass($1), p)), has_schema_privilege(current_schema(), 'CREATE')) "
      "FROM unnest('{SELECT,INSERT,UPDATE}'::text[]) p",
      {table_});
  if (allowed.flag(0, 0)) return;
  throw ConnectorError("postgres.setup", fmt::format("the user may not create or write the offsets table {}", table_),
                       {.hint = "Grant CREATE on the current schema, or SELECT, INSERT and UPDATE on the table."});
}

std::uint64_t OffsetStore::resume(const Key& key, std::uint64_t committed_next) {
  if (sql_.query("SELECT to_regclass($1)", {table_}).is_null(0, 0)) {
    // IF NOT EXISTS alone fails when two workers race.
    sql_.query(fmt::format(R"(
        SELECT pg_advisory_xact_lock(hashtext('sluice_offsets'));
        CREATE TABLE IF NOT EXISTS {} (
          connector text, topic text, partition integer, incarnation numeric, cluster_id text, next_offset bigint NOT NULL,
          applied jsonb, updated_at timestamptz NOT NULL DEFAULT now(),
          PRIMARY KEY (connector, topic, partition, incarnation, cluster_id)))",
                           table_));
  }
  // A restored log shares the first half of its id with the original. The offsets no longer apply to it, but the source positions do.
  Key parameters = key;
  parameters.push_back(std::to_string(committed_next));
  sql_.query(fmt::format(R"(
      INSERT INTO {0} VALUES ($1, $2, $3, $4, $5, $6,
        (SELECT applied FROM {0} WHERE {1} AND left(cluster_id, 16) = left($5, 16) ORDER BY updated_at DESC LIMIT 1))
      ON CONFLICT DO NOTHING)",
                         table_, kSamePartition),
             parameters);
  return lock(key).next_offset;
}

Progress OffsetStore::lock(const Key& key) {
  const Rows rows =
      sql_.query(fmt::format("SELECT next_offset, applied FROM {} WHERE {} AND cluster_id = $5 FOR UPDATE", table_, kSamePartition), key);
  if (rows.empty()) {
    throw FatalError("postgres.offsets", fmt::format("the row for {} has disappeared from {}", key[1], table_),
                     {.hint = "Check that the database still has its data, then restart the connector."});
  }
  Progress progress{.next_offset = rows.number(0, 0)};
  if (!rows.is_null(0, 1)) progress.applied = AppliedChanges::from_json(rows.view(0, 1));
  return progress;
}

void OffsetStore::store(Key key, const Progress& progress) {
  key.push_back(std::to_string(progress.next_offset));
  key.push_back(progress.applied.to_json());
  sql_.query(
      fmt::format("UPDATE {} SET next_offset = $6, applied = $7, updated_at = now() WHERE {} AND cluster_id = $5", table_, kSamePartition),
      key);
}

}  // namespace sluice::postgres
