// SPDX-License-Identifier: Apache-2.0
#include "postgres_sink.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

bool is_record_fault(const std::string& sqlstate, SinkMode mode) {
  // Each table has its own topic, so a referenced row may just not have arrived yet.
  if (sqlstate == "23503" && mode == SinkMode::kCdc) return false;
  // Data exception, constraint violation, view check option, size limit, RAISE in a trigger, field named like a system column.
  constexpr auto kPrefixes = std::to_array<std::string_view>({"22", "23", "44", "54", "P0001", "42701"});
  return std::ranges::any_of(kPrefixes, [&](std::string_view prefix) { return sqlstate.starts_with(prefix); });
}

}  // namespace

std::unique_ptr<SinkSession> PostgresSink::take_session() {
  return session_ ? std::move(session_) : std::make_unique<SinkSession>(config_, context_);
}

void PostgresSink::open() {
  check_connectivity(context_, config_.connect.policy(), [this] {
    auto session = take_session();
    session->offsets().check();
    const bool table_is_known = !config_.table.empty() && (config_.mode != SinkMode::kCdc || !config_.schema.empty());
    if (table_is_known && !config_.create_tables) TargetTable(session->sql(), config_, config_.schema, config_.table).require_exists();
    session_ = std::move(session);
  });
}

void PostgresSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) {
  auto session = take_session();
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const Assignment& part = parts[i];
    OffsetStore::Key key = OffsetStore::key(context_.connector_key(), part);
    resume_next[i] = session->offsets().resume(key, part.committed_next());
    partitions_[PartitionId(part.stream(), part.topic(), part.partition())] = {.key = std::move(key), .next_offset = resume_next[i]};
  }
  session_ = std::move(session);
}

void PostgresSink::revoke(std::span<const Assignment> parts) {
  for (const Assignment& part : parts) partitions_.erase(PartitionId(part.stream(), part.topic(), part.partition()));
}

void PostgresSink::write(const Batch& batch, WriteResult& result) {
  write_in_transactions(batch, result, std::bind_front(&PostgresSink::transact, this));
}

std::optional<Outcome> PostgresSink::transact(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool optimistic) {
  Partition& partition = partitions_.at(PartitionId(batch.stream(), batch.topic(), batch.partition()));
  auto session = take_session();
  Progress progress = session->begin(partition.key);
  if (progress.next_offset < partition.next_offset) {
    throw FatalError("postgres.offsets",
                     fmt::format("the database lost committed records: its offset for {} went back from {} to {}", batch.topic(),
                                 partition.next_offset, progress.next_offset),
                     {.hint = "Use `sluice connector seek` to go back to the lower offset, then restart the connector."});
  }
  std::optional<Outcome> fault;
  try {
    for (std::uint32_t i = begin; i < end; ++i) {
      if (batch[i].offset() >= progress.next_offset) session->apply(batch[i], batch.topic(), progress, optimistic);
    }
    progress.next_offset = std::max(progress.next_offset, batch[end - 1].offset() + 1);
    session->commit(partition.key, progress);
    partition.next_offset = progress.next_offset;
  } catch (const SqlError& error) {
    if (!is_record_fault(error.sqlstate(), config_.mode)) throw;
    fault = RecordError("postgres.record", error.what()).outcome();
  } catch (const RecordError& error) {
    fault = error.outcome();
  }
  if (fault) session->rollback();
  session_ = std::move(session);
  return fault;
}

}  // namespace sluice::postgres
