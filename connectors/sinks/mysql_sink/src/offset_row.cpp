// SPDX-License-Identifier: Apache-2.0
#include "offset_row.hpp"

#include <fmt/format.h>

#include "table.hpp"

namespace sluice::mysql_sink {

OffsetRow::OffsetRow(Connection& sql, std::string_view table, std::string_view connector, const Assignment& part)
    : topic_(fmt::format("{}/{}", part.stream(), part.topic())) {
  // IF NOT EXISTS alone would need the CREATE privilege every time.
  if (sql.query("SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = " + sql.literal(table)).empty()) {
    sql.query(fmt::format(R"(CREATE TABLE IF NOT EXISTS {} (
        connector VARBINARY(255), topic VARBINARY(600), partition_id INT UNSIGNED, incarnation BIGINT UNSIGNED, cluster_id BINARY(32),
        next_offset BIGINT UNSIGNED NOT NULL, applied MEDIUMBLOB NOT NULL, updated_at DATETIME(6) NOT NULL,
        PRIMARY KEY (connector, topic, partition_id, incarnation, cluster_id)) ENGINE=InnoDB)",
                          quote_name(table)));
  }
  table_ = Table(sql, table).quoted();
  const std::string partition = fmt::format("connector = {} AND topic = {} AND partition_id = {} AND incarnation = {}",
                                            sql.literal(connector), sql.literal(topic_), part.partition(), part.incarnation());
  where_ = fmt::format("{} AND cluster_id = '{}'", partition, part.cluster_id());
  // A restored log shares the first half of its id with the original. It has other offsets, but the same source positions.
  const auto original =
      sql.query(fmt::format("SELECT applied FROM {} WHERE {} AND cluster_id LIKE '{:.16}%' ORDER BY updated_at DESC LIMIT 1", table_,
                            partition, part.cluster_id()));
  sql.query(fmt::format("INSERT INTO {} VALUES ({}, {}, {}, {}, '{}', {}, {}, NOW(6)) ON DUPLICATE KEY UPDATE topic = topic", table_,
                        sql.literal(connector), sql.literal(topic_), part.partition(), part.incarnation(), part.cluster_id(),
                        part.committed_next(), sql.literal(original.empty() ? "{}" : original[0][0])));
  committed_ = lock(sql).next_offset;
}

Progress OffsetRow::lock(Connection& sql) const {
  const auto rows = sql.query(fmt::format("SELECT next_offset, applied FROM {} WHERE {} FOR UPDATE", table_, where_));
  if (rows.empty() || std::stoull(rows[0][0]) < committed_) {
    throw FatalError("mysql.offsets",
                     fmt::format("the database lost committed records: its offset for {} was {} and is now {}", topic_, committed_,
                                 rows.empty() ? "missing" : rows[0][0]),
                     {.hint = "Use `sluice connector seek` to go back to the lower offset, then restart the connector."});
  }
  return {.next_offset = std::stoull(rows[0][0]), .applied = AppliedChanges::from_json(rows[0][1])};
}

void OffsetRow::commit(Connection& sql, const Progress& progress) {
  sql.query(fmt::format("UPDATE {} SET next_offset = {}, applied = {}, updated_at = NOW(6) WHERE {}", table_, progress.next_offset,
                        sql.literal(progress.applied.to_json()), where_));
  sql.query("COMMIT");
  committed_ = progress.next_offset;
}

}  // namespace sluice::mysql_sink
