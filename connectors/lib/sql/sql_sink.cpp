// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/sql_sink.hpp"

#include <fmt/format.h>

#include <sluice/json_writer.hpp>
#include <sluice/mirror/maintenance.hpp>

#include "connectors/lib/offsets/partition_list.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

// The daemon flushes sooner, unless it has a long `flush_interval`. The transaction must not keep its locks for that long.
constexpr Duration kUnflushedBlocksTime{2'000};

// Rows from an earlier configuration would fall behind, and a later one would take that for lost commits.
void delete_unused_offsets(Session& session, std::string_view table, std::string_view connector, const Assignment& part) {
  try {
    session.query(
        fmt::format("DELETE FROM {} WHERE connector = {} AND cluster_id = '{}'", table, session.literal(connector), part.cluster_id()));
  } catch (const ConnectorError& error) {
    if (!session.is_table_fault(error)) throw;
  }
}

}  // namespace

std::unique_ptr<Session> SqlSink::take_session(std::string_view statement) {
  if (session_ && statement == "BEGIN" && !settings_.load.is_set && session_age_.is_exceeded(context_, session_->is_costly_to_replace()))
    session_age_.renew(context_, [this] { session_ = connect_(); });
  for (auto session = std::move(session_);; session.reset()) {
    const bool reused = session != nullptr;
    if (!reused) {
      session = connect_();
      session_age_.reset(context_);
    }
    try {
      // Only a response shows that the connection is still open.
      if (statement == "BEGIN" && dialect_.ping.empty()) {
        session->begin();
      } else if (!statement.empty()) {
        session->query(std::string(statement));
      }
      return session;
    } catch (const ConnectorError&) {
      if (!reused || dialect_.ping.empty()) throw;
    }
  }
}

void SqlSink::open() {
  auto session = connect_();
  session_age_.reset(context_);
  session->check();
  session_ = std::move(session);
}

void SqlSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) {
  const std::scoped_lock lock(mutex_);
  if (settings_.load.direct) return begin_direct(parts);
  open_.commit();
  auto session = take_session(dialect_.ping);
  if (settings_.mode == Mode::kCdc) mirror_.assign(*session, parts);
  if (settings_.store_offsets == OffsetStorage::kNever && !parts.empty())
    delete_unused_offsets(*session, quote(settings_.offsets_table, dialect_.name_quote), context_.connector_key(), parts.front());
  for (std::size_t i = 0; i < parts.size(); ++i) {
    OffsetRow row = open_offsets(*session, parts[i]);
    resume_next[i] = row.committed();
    note_skipped_records(parts[i], row.committed());
    offsets_.insert_or_assign(PartitionId(parts[i].stream(), parts[i].topic(), parts[i].partition()), std::move(row));
  }
  session_ = std::move(session);
  if (settings_.mode == Mode::kCdc && !retrier_.joinable()) {
    retrier_ = mirror::start_maintenance(context_, mutex_, [this] { return maintain(); });
  }
}

OffsetRow SqlSink::open_offsets(Session& session, const Assignment& part) {
  if (settings_.store_offsets == OffsetStorage::kNever) return OffsetRow(part);
  try {
    if (settings_.store_offsets == OffsetStorage::kIfAllowed) {
      // A user who may insert but not update would leave a row that falls behind.
      session.create_offsets_table_if_missing();
      session.query(fmt::format("SELECT 1 FROM {} WHERE 1 = 0 FOR UPDATE", quote(settings_.offsets_table, dialect_.name_quote)));
      if (const std::string& time = settings_.offsets_valid_from; !time.empty())
        OffsetRow::reset_if_older(session, dialect_, settings_.offsets_table, context_.connector_key(), part, time);
    }
    return {session, dialect_, settings_.offsets_table, context_.connector_key(), part};
  } catch (const ConnectorError& error) {
    if (settings_.store_offsets == OffsetStorage::kAlways || !session.is_table_fault(error)) throw;
    context_.set_condition(
        {.code = std::string(dialect_.offset_error),
         .severity = Severity::kInfo,
         .text = fmt::format("a crash can repeat rows, because the sink cannot use table {}: {}", settings_.offsets_table, error.what()),
         .hint = "To write exactly once, allow the user to create and write that table, delete any rows of this connector in it, and "
                 "restart the connector."});
    return OffsetRow(part);
  }
}

// A crash leaves the table ahead of the daemon. So does a reset whose `offsets_valid_from` is missing from the settings.
void SqlSink::note_skipped_records(const Assignment& part, std::uint64_t stored) {
  if (settings_.store_offsets != OffsetStorage::kIfAllowed || stored <= part.committed_next()) return;
  context_.set_condition(
      {.code = std::string(dialect_.offset_error),
       .severity = Severity::kInfo,
       .text = fmt::format("the sink skips offsets {} to {} in partition {} of {}/{}, because table {} lists them as written",
                           part.committed_next(), stored - 1, part.partition(), part.stream(), part.topic(), settings_.offsets_table),
       .hint = "This is normal after a crash. If you changed the offsets while the user could not read that table, change them again."});
}

std::string SqlSink::forget_offsets(const ActionRequest& request) {
  if (settings_.mode == Mode::kCdc || settings_.load.is_set)
    throw RecordError(std::string(dialect_.offset_error), "a mirror or a load cannot forget its offsets");
  // Even with `store_offsets = "never"`, there may be rows from an earlier configuration, which a later one would use.
  const auto session = connect_();
  std::string partitions;
  for (const offsets::NamedPartition& each : offsets::requested_partitions(request.arguments)) {
    append_item(partitions,
                fmt::format("(topic = {} AND {} = {})", session->literal(each.stream + '/' + each.topic), dialect_.partition_column,
                            each.partition),
                " OR ");
  }
  const bool needs_table = settings_.store_offsets == OffsetStorage::kAlways;
  if (needs_table) session->create_offsets_table_if_missing();
  const std::string rows = fmt::format("FROM {} WHERE connector = {} AND ({})", quote(settings_.offsets_table, dialect_.name_quote),
                                       session->literal(context_.connector_key()), partitions.empty() ? "1 = 1" : partitions);
  try {
    if (session->query("SELECT 1 " + rows).empty()) return "{}";
  } catch (const ConnectorError& error) {
    if (needs_table || !session->is_table_fault(error)) throw;
    // The table may have rows from before a grant was revoked, which the sink would use once the grant is back.
    const std::string now = session->query(fmt::format("SELECT {}", dialect_.now)).at(0).at(0);
    std::string result;
    JsonWriter(result, JsonWriter::Text::kUnchecked).begin_object().key("offsets_valid_from").string(now).end_object();
    return result;
  }
  try {
    session->query("DELETE " + rows);
  } catch (const ConnectorError& error) {
    if (!session->is_table_fault(error)) throw;
    // Connect's API shows no hint.
    throw ConnectorError(std::string(dialect_.offset_error),
                         fmt::format("the sink cannot delete its offsets: {}; run GRANT DELETE ON {} for its user", error.what(),
                                     quote(settings_.offsets_table, dialect_.name_quote)));
  }
  return "{}";
}

std::unique_ptr<Session> SqlSink::stop() {
  retrier_ = {};
  open_.discard();
  return std::move(session_);
}

// It precedes every write, because a cause that is still stored would hide its own recurrence.
void SqlSink::follow_acknowledgements() {
  if (!mirror_.has_acknowledgements()) return;
  auto session = take_session(dialect_.ping);
  mirror_.follow_acknowledgements(*session);
  session_ = std::move(session);
}

bool SqlSink::maintain() {
  mirror::Engine& engine = mirror_.engine();
  engine.refresh_status();
  const bool needs_session = mirror_.has_acknowledgements() || !engine.held_keys().empty() || engine.has_targets_to_check();
  if (needs_session || open_.is_older_than(kUnflushedBlocksTime)) open_.commit();
  if (!needs_session) return false;
  follow_acknowledgements();
  bool more = false;
  for (const std::string& key : engine.held_keys()) {
    auto session = take_session("BEGIN");
    more = mirror_.retry(*session, key) || more;
    session_ = std::move(session);
  }
  if (!engine.has_targets_to_check()) return more;
  try {
    auto session = take_session("BEGIN");
    mirror_.check_targets(*session);
    session_ = std::move(session);
  } catch (const OutcomeError& error) {
    engine.postpone_target_checks(error);
  }
  return more;
}

void SqlSink::revoke(std::span<const Assignment> parts) {
  const std::scoped_lock lock(mutex_);
  for (const Assignment& part : parts) {
    const PartitionId id(part.stream(), part.topic(), part.partition());
    open_.revoke(id);
    offsets_.erase(id);
  }
}

void SqlSink::write(const Batch& batch, WriteResult& result) {
  const std::scoped_lock lock(mutex_);
  if (const auto next = open_.end_before(batch)) result.durable_until(*next);
  follow_acknowledgements();
  if (mirror_.has_missed_start(batch)) {
    auto session = take_session(dialect_.ping);
    mirror_.observe(*session, batch);
    session_ = std::move(session);
  }
  write_records(batch, result);
}

}  // namespace sluice::sql
