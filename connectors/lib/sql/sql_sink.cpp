// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/sql_sink.hpp"

#include <algorithm>

namespace sluice::sql {

std::unique_ptr<Session> SqlSink::take_session(std::string_view statement) {
  for (auto session = std::move(session_);; session.reset()) {
    const bool reused = session != nullptr;
    if (!reused) session = connect_();
    try {
      if (!statement.empty()) session->query(std::string(statement));
      return session;
    } catch (const ConnectorError&) {
      if (!reused || dialect_.ping.empty()) throw;
    }
  }
}

void SqlSink::open() {
  check_connectivity(context_, connect_retry_.policy(), [this] {
    auto session = connect_();
    session->check();
    session_ = std::move(session);
  });
}

void SqlSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) {
  auto session = take_session(dialect_.ping);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    OffsetRow row(*session, dialect_, offsets_table_, context_.connector_key(), parts[i]);
    resume_next[i] = row.committed();
    offsets_.insert_or_assign(PartitionId(parts[i].stream(), parts[i].topic(), parts[i].partition()), std::move(row));
  }
  session_ = std::move(session);
}

void SqlSink::revoke(std::span<const Assignment> parts) {
  for (const Assignment& part : parts) offsets_.erase(PartitionId(part.stream(), part.topic(), part.partition()));
}

void SqlSink::write(const Batch& batch, WriteResult& result) {
  write_in_transactions(batch, result, std::bind_front(&SqlSink::transact, this));
}

std::optional<Outcome> SqlSink::transact(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool first_attempt) {
  OffsetRow& offsets = offsets_.at(PartitionId(batch.stream(), batch.topic(), batch.partition()));
  auto session = take_session("BEGIN");
  session->start_transaction();
  Progress progress = offsets.lock(*session);
  std::optional<Outcome> fault;
  try {
    for (std::uint32_t i = begin; i < end; ++i) {
      if (batch[i].offset() < progress.next_offset) continue;
      session->apply(batch[i], batch.origin_of(batch[i]).topic, progress.applied, first_attempt);
    }
    session->flush();
    progress.next_offset = std::max(progress.next_offset, batch[end - 1].offset() + 1);
    offsets.commit(*session, progress);  // a deferred constraint fails here
  } catch (const RecordError& error) {
    fault = error.outcome();
  } catch (const ConnectorError& error) {
    if (!session->is_record_fault(error)) throw;
    fault = RecordError(std::string(dialect_.record_error), error.what()).outcome();
  }
  if (fault) session->rollback(first_attempt);
  session_ = std::move(session);
  return fault;
}

}  // namespace sluice::sql
