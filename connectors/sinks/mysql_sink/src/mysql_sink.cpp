// SPDX-License-Identifier: Apache-2.0
#include "mysql_sink.hpp"

#include <algorithm>
#include <functional>

namespace sluice::mysql_sink {
namespace {

constexpr std::uint64_t kTableLifetimeNs = 10'000'000'000;

}  // namespace

std::unique_ptr<MysqlSink::Session> MysqlSink::take_session(std::string_view statement) {
  for (auto session = std::move(session_);; session.reset()) {
    const bool reused = session != nullptr;
    if (!reused) session = std::make_unique<Session>(settings_, context_);
    try {
      session->sql.query(statement);
      return session;
    } catch (const ConnectorError&) {
      if (!reused) throw;
    }
  }
}

void MysqlSink::open() {
  check_connectivity(context_, settings_.connect.policy(), [this] {
    auto session = std::make_unique<Session>(settings_, context_);
    if (!settings_.table.empty()) {
      const Table table(session->sql, settings_.table);
      if (!settings_.payload_column.empty()) std::ignore = table.require(settings_.payload_column);
    }
    if (!session->sql.query("SELECT 1 FROM DUAL WHERE @@innodb_flush_log_at_trx_commit IN (0, 2)").empty()) {
      context_.set_condition({.code = "mysql.durability",
                              .text = "the server does not flush each commit, so its crash can lose rows",
                              .hint = "Set innodb_flush_log_at_trx_commit = 1."});
    }
    session_ = std::move(session);
  });
}

void MysqlSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) {
  auto session = take_session("DO 0");
  for (std::size_t i = 0; i < parts.size(); ++i) {
    OffsetRow row(session->sql, settings_.offsets_table, context_.connector_key(), parts[i]);
    resume_next[i] = row.committed();
    offsets_.insert_or_assign(PartitionId(parts[i].stream(), parts[i].topic(), parts[i].partition()), std::move(row));
  }
  session_ = std::move(session);
}

void MysqlSink::revoke(std::span<const Assignment> parts) {
  for (const Assignment& part : parts) offsets_.erase(PartitionId(part.stream(), part.topic(), part.partition()));
}

void MysqlSink::write(const Batch& batch, WriteResult& result) {
  if (session_ && context_.monotonic_ns() >= tables_expire_ns_) {
    session_->decoder.forget_tables();
    tables_expire_ns_ = context_.monotonic_ns() + kTableLifetimeNs;
  }
  write_in_transactions(batch, result, std::bind_front(&MysqlSink::transact, this));
}

std::optional<Outcome> MysqlSink::transact(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool first_attempt) {
  OffsetRow& offsets = offsets_.at(PartitionId(batch.stream(), batch.topic(), batch.partition()));
  auto session = take_session("BEGIN");
  Progress progress = offsets.lock(session->sql);
  std::optional<Outcome> fault;
  try {
    for (std::uint32_t i = begin; i < end; ++i) {
      if (batch[i].offset() < progress.next_offset) continue;
      if (const RowChange* change = session->decoder.decode(batch[i], batch.topic(), progress.applied)) session->writer.write(*change);
    }
    session->writer.flush();
  } catch (const RecordError& error) {
    fault = error.outcome();
  }
  if (fault) {
    session->writer.discard();
    session->sql.query("ROLLBACK");
    if (first_attempt) session->decoder.forget_tables();
  } else {
    progress.next_offset = std::max(progress.next_offset, batch[end - 1].offset() + 1);
    offsets.commit(session->sql, progress);
  }
  session_ = std::move(session);
  return fault;
}

}  // namespace sluice::mysql_sink
