// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/write_queues.hpp"

#include <algorithm>
#include <chrono>
#include <tuple>

#include "runtime/modules/kafka_backend/store/records.hpp"

namespace sluice::store::kafka {

namespace {

constexpr std::chrono::minutes kProducerIdleMax{10};
constexpr std::chrono::seconds kPlainQueueIdleMax{10};
constexpr std::chrono::seconds kFenceCheckWait{1};

struct SentRecords {
  Write* write;
  const Write::Records* records;
  Producer::Ticket ticket;
};

// Returns the writes that the ledger accepts and that were not stored before.
std::vector<Write*> admit_writes(Ledger& ledger, std::span<Write> writes) {
  std::vector<Write*> admitted;
  for (Write& write : writes) {
    const auto admit = [&]() -> Result<client::AppendResult> {
      if (write.request) {
        SLUICE_TRY(const auto earlier, ledger.find_request(*write.request));
        if (earlier) return *earlier;
      }
      if (write.change) SLUICE_CHECK(write.change(ledger));
      admitted.push_back(&write);
      return {};
    };
    write.outcome = admit();
  }
  return admitted;
}

Result<void> send_write(Producer& producer, Write& write, std::vector<SentRecords>& sent) {
  for (const Write::Records& records : write.records) {
    auto at = records.view.begin();
    const auto next = [&] {
      const entry::PositionedRecord stored = *at;
      ++at;
      return client::LogRecord{stored.offset, stored.timestamp, stored.record};
    };
    SLUICE_TRY(const auto ticket, send_records(producer, records.to, records.view.count(), next));
    sent.push_back({&write, &records, ticket});
  }
  return {};
}

Result<void> await_records(Producer& producer, const SentRecords& sent) {
  SLUICE_TRY(const auto offset, producer.await(sent.ticket));
  if (offset < 0) return fail(sluice::Errc::kTimeout, "Kafka acknowledged resent records without their offset");
  const Offset base = sent.records->to.from_kafka(offset);
  sent.write->outcome = client::AppendResult{base, base + sent.records->view.count()};
  return {};
}

Result<void> commit_writes(Producer& producer, const std::string& state_topic, Ledger& ledger, const std::vector<Write*>& writes) {
  SLUICE_CHECK(producer.begin());
  std::vector<Producer::Ticket> rows;
  const auto send_rows = [&]() -> Result<void> {
    for (const auto& [key, value] : ledger.changes()) {
      SLUICE_TRY(rows.emplace_back(), producer.send_value(state_topic, key, value));
    }
    return {};
  };
  // The rows go first, so that all partitions join the transaction while the records are being queued.
  SLUICE_CHECK(send_rows());
  std::vector<SentRecords> sent;
  for (Write* write : writes) SLUICE_CHECK(send_write(producer, *write, sent));
  for (const SentRecords& records : sent) SLUICE_CHECK(await_records(producer, records));
  if (const Write& only = *writes.front(); only.request) {
    SLUICE_CHECK(ledger.remember_request(*only.request, *only.outcome));
    SLUICE_CHECK(send_rows());
  }
  for (const Producer::Ticket row : rows) SLUICE_CHECK(producer.await(row));
  return producer.commit();
}

void complete_writes(std::span<Write> writes, const Result<void>& shared) {
  for (Write& write : writes) write.done(shared ? std::move(write.outcome) : fail(shared.error()));
}

}  // namespace

WriteQueues::WriteQueues(InternalTopics& internal)
    : internal_(internal),
      transactional_(kProducerIdleMax,
                     [this](const std::string& owner, Session& session, std::vector<Write>& writes) {
                       if (!writes.front().request) return run_transactional(owner, session, writes);
                       // Numbered requests come from unrelated clients, and one may repeat the one before it.
                       for (Write& write : writes) run_transactional(owner, session, {&write, 1});
                     }),
      plain_(kPlainQueueIdleMax,
             [this](const std::string&, std::monostate, std::vector<Write>& writes) { complete_writes(writes, run_plain(writes)); }) {}

void WriteQueues::run_transactional(const std::string& owner, Session& session, std::span<Write> writes) {
  const bool had_producer = session.producer != nullptr;
  Result<void> stored = transact(owner, session, writes);
  const bool all_refused = std::ranges::all_of(writes, [](const Write& write) { return write.change && !write.outcome; });
  if (had_producer && (stored ? all_refused : !stored.error().is(sluice::Errc::kTimeout))) {
    session = {};  // it may have been fenced; the stored epochs decide whether these writes still count
    stored = transact(owner, session, writes);
  }
  if (!stored) session = {};
  // A later state must not cover the records that failed.
  std::vector<Write> behind = stored || writes.front().request ? std::vector<Write>() : transactional_.take(owner);
  complete_writes(writes, stored);
  complete_writes(behind, stored);
}

bool WriteQueues::all_fenced(std::span<Write> writes) {
  // The previous owner's open transaction may block this read. Safety rests on the check that follows the takeover.
  std::ignore = internal_.state().sync(kFenceCheckWait);
  const Properties nothing;
  Ledger ledger(internal_.state(), nothing);
  admit_writes(ledger, writes);
  return std::ranges::all_of(writes, [](const Write& write) { return !write.outcome && write.outcome.error().is(client::Errc::kFenced); });
}

Result<void> WriteQueues::transact(const std::string& owner, Session& session, std::span<Write> writes) {
  SLUICE_CHECK(internal_.connection()->check());
  const Table& table = internal_.state();
  if (!session.producer) {
    if (all_fenced(writes)) return {};  // a deposed owner does not interrupt its successor
    SLUICE_TRY(session.producer, Producer::open(internal_.connection(), internal_.config().name + "." + owner));
    SLUICE_CHECK(session.producer->init_transactions(table.topic()));
    SLUICE_CHECK(table.sync());
  }
  Ledger ledger(table, session.written);
  const std::vector<Write*> admitted = admit_writes(ledger, writes);
  if (admitted.empty()) return {};
  SLUICE_CHECK(commit_writes(*session.producer, table.topic(), ledger, admitted));
  for (const auto& [key, value] : ledger.changes()) session.written[key] = value;
  return {};
}

Result<void> WriteQueues::run_plain(std::span<Write> writes) {
  if (writes.front().change) {
    SLUICE_CHECK(internal_.meta().sync());
    const Properties nothing;
    Ledger ledger(internal_.meta(), nothing);
    admit_writes(ledger, writes);
    return internal_.meta().put(ledger.changes());
  }
  bool attempted = false;
  const auto used = internal_.producer().use([&](Producer& producer) {
    attempted = true;
    Result<void> all;
    const auto note = [&](Write& write, const Result<void>& step) {
      if (step) return;
      write.outcome = fail(step.error());
      all = step;
    };
    std::vector<SentRecords> sent;
    for (Write& write : writes) note(write, all ? send_write(producer, write, sent) : all);
    for (const SentRecords& records : sent) note(*records.write, await_records(producer, records));
    return all;
  });
  return attempted ? Result<void>() : used;
}

}  // namespace sluice::store::kafka
