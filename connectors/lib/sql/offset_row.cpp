// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/offset_row.hpp"

#include <fmt/format.h>

#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

std::string partition_filter(const Session& sql, const Dialect& dialect, std::string_view connector, const Assignment& part) {
  return fmt::format("connector = {} AND topic = {} AND {} = {} AND incarnation = {}", sql.literal(connector),
                     sql.literal(fmt::format("{}/{}", part.stream(), part.topic())), dialect.partition_column, part.partition(),
                     part.incarnation());
}

}  // namespace

OffsetHistory OffsetRow::history(Session& sql, const Dialect& dialect, std::string_view table, std::string_view connector,
                                 const Assignment& part) {
  sql.create_offsets_table_if_missing();
  OffsetHistory found;
  for (const auto& row : sql.query(fmt::format("SELECT cluster_id, applied FROM {} WHERE ({}) OR ({}) ORDER BY updated_at",
                                               quote(table, dialect.name_quote), partition_filter(sql, dialect, connector, part),
                                               partition_filter(sql, dialect, cutover::retired_name(connector), part)))) {
    found.last_job = job_of(row[0]);
    if (found.last_job != job_of(part.cluster_id())) continue;
    found.is_new = false;
    found.applied = row[1];
  }
  return found;
}

void OffsetRow::reset_if_older(Session& sql, const Dialect& dialect, std::string_view table, std::string_view connector,
                               const Assignment& part, std::string_view time) {
  sql.query(fmt::format("UPDATE {} SET next_offset = {}, updated_at = {} WHERE {} AND cluster_id = '{}' AND updated_at < {}",
                        quote(table, dialect.name_quote), part.committed_next(), dialect.now,
                        partition_filter(sql, dialect, connector, part), part.cluster_id(), sql.literal(time)));
}

OffsetRow::OffsetRow(Session& sql, const Dialect& dialect, std::string_view table, std::string_view connector, const Assignment& part)
    : dialect_(&dialect),
      table_(quote(table, dialect.name_quote)),
      stream_(part.stream()),
      topic_(part.topic()),
      partition_(part.partition()),
      connector_(connector),
      of_job_(fmt::format("cluster_id LIKE '{}%'", job_of(part.cluster_id()))) {
  sql.create_offsets_table_if_missing();
  const std::string topic = sql.literal(stream_ + '/' + topic_);
  const std::string partition = partition_filter(sql, dialect, connector, part);
  where_ = fmt::format("{} AND cluster_id = '{}'", partition, part.cluster_id());
  if (was_cut_over(sql)) {
    committed_ = part.committed_next();
    return;
  }
  // A restored log shares the first half of its id with the original. It has other offsets, but the same source positions.
  const auto original =
      sql.query(fmt::format("SELECT applied FROM {} WHERE {} AND cluster_id LIKE '{:.16}%' ORDER BY updated_at DESC LIMIT 1", table_,
                            partition, part.cluster_id()));
  const std::string applied =
      original.empty() || original[0][0].empty() ? std::string(dialect.nothing_applied) : sql.literal(original[0][0]);
  sql.query(
      fmt::format("INSERT INTO {} (connector, topic, {}, incarnation, cluster_id, next_offset, applied, updated_at) "
                  "VALUES ({}, {}, {}, {}, '{}', {}, {}, {}) {}",
                  table_, dialect.partition_column, sql.literal(connector), topic, part.partition(), part.incarnation(), part.cluster_id(),
                  part.committed_next(), applied, dialect.now, dialect.keep_existing));
  committed_ = lock(sql).next_offset;
}

bool OffsetRow::was_cut_over(Session& sql) const {
  return !sql.query(fmt::format("SELECT 1 FROM {} WHERE connector = {} AND {} LIMIT 1", table_,
                                sql.literal(cutover::retired_name(connector_)), of_job_))
              .empty();
}

Progress OffsetRow::lock(Session& sql) {
  if (dialect_ == nullptr) return {.next_offset = committed_};
  return read_locked(sql, sql.query(lock_statement()));
}

std::string OffsetRow::lock_statement() const {
  return fmt::format("SELECT next_offset, applied FROM {} WHERE {} FOR UPDATE", table_, where_);
}

Progress OffsetRow::read_locked(Session& sql, const Session::Rows& rows) {
  if (rows.empty() && was_cut_over(sql)) {
    throw FatalError(std::string(dialect_->offset_error), "the target was cut over, so the sink no longer writes to it",
                     {.hint = fmt::format("Remove the connector. To mirror again, which can overwrite the application's writes, run "
                                          "UPDATE {} SET connector = {} WHERE connector = {} AND {} on the target, and restart the sink.",
                                          table_, sql.literal(connector_), sql.literal(cutover::retired_name(connector_)), of_job_)});
  }
  if (rows.empty() || std::stoull(rows[0][0]) < committed_) {
    const std::string text = fmt::format(fmt::runtime(rows.empty() ? dialect_->offset_missing : dialect_->offset_went_back),
                                         fmt::arg("stream", stream_), fmt::arg("topic", topic_), fmt::arg("table", table_),
                                         fmt::arg("committed", committed_), fmt::arg("stored", rows.empty() ? "" : rows[0][0]));
    throw FatalError(std::string(dialect_->offset_error), text,
                     {.hint = std::string(rows.empty() ? dialect_->offset_missing_hint : kSeekHint)});
  }
  applied_ = rows[0][1];
  return {.next_offset = std::stoull(rows[0][0]), .applied = applied_.empty() ? AppliedChanges() : AppliedChanges::from_json(applied_)};
}

void OffsetRow::commit(Session& sql, const Progress& progress, bool keeps_note) {
  if (dialect_ != nullptr) {
    const std::string applied = keeps_note ? "" : fmt::format(" applied = {},", sql.literal(progress.applied.to_json()));
    sql.execute(fmt::format("UPDATE {} SET next_offset = {},{} updated_at = {} WHERE {}", table_, progress.next_offset, applied,
                            dialect_->now, where_));
  }
  sql.commit();
  committed_ = progress.next_offset;
}

bool OffsetNotes::has_note(const OrderedPartition& /*partition*/) const {
  return own_.applied_.find(R"("offsets")") != std::string::npos;
}

// After a restore, or if the topic was created again, only the job's latest row has seen the latest writes.
std::string OffsetNotes::lock_note(const OrderedPartition& partition) {
  if (partition.number == own_.partition_ && partition.topic == own_.stream_ + '/' + own_.topic_) {
    locked_[partition.name()] = own_.where_;
    return own_.applied_;
  }
  const std::string filter = fmt::format("connector = {} AND topic = {} AND {} = {}", sql_.literal(own_.connector_),
                                         sql_.literal(partition.topic), own_.dialect_->partition_column, partition.number);
  const auto rows =
      sql_.query(fmt::format("SELECT applied, incarnation, cluster_id FROM {} WHERE {} AND {} ORDER BY updated_at DESC FOR UPDATE",
                             own_.table_, filter, own_.of_job_));
  if (rows.empty()) return {};
  locked_[partition.name()] =
      fmt::format("{} AND incarnation = {} AND cluster_id = {}", filter, std::stoull(rows[0][1]), sql_.literal(rows[0][2]));
  return rows[0][0];
}

void OffsetNotes::update_note(const OrderedPartition& partition, const std::string& note) {
  sql_.query(fmt::format("UPDATE {} SET applied = {} WHERE {}", own_.table_, sql_.literal(note), locked_.at(partition.name())));
}

}  // namespace sluice::sql
