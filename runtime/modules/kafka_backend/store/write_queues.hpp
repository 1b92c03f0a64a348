// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "runtime/modules/kafka_backend/store/batch_queues.hpp"
#include "runtime/modules/kafka_backend/store/ledger.hpp"
#include "runtime/modules/kafka_backend/store/topics.hpp"

namespace sluice::store::kafka {

// Records and table changes that are stored together.
struct Write {
  struct Records {
    Route to;
    entry::SharedEntry bytes;
    entry::BatchView view;
  };

  std::vector<Records> records{};
  std::function<Result<void>(Ledger&)> change{};  // may run several times; an error refuses the write
  std::optional<Ledger::Request> request{};
  Completion<client::AppendResult> done{};
  Result<client::AppendResult> outcome{};  // set by the queue: the offsets of the last Records
};

// Stores writes in order. Writes that wait in the same queue share a transaction or a round trip. Thread-safe.
class WriteQueues {
 public:
  explicit WriteQueues(InternalTopics& internal);

  // Changes go to the state table, under the transactional id `<backend name>.<owner>`.
  void push_transactional(const std::string& owner, Write write) { transactional_.push(owner, std::move(write)); }
  // Changes go to the meta table. Kafka does not fence these writes.
  void push_plain(const std::string& queue, Write write) { plain_.push(queue, std::move(write)); }

 private:
  // Holding a transactional id is a lock on its rows: if another producer takes the id, this one can commit nothing more.
  struct Session {
    std::unique_ptr<Producer> producer;
    Properties written;
  };

  void run_transactional(const std::string& owner, Session& session, std::span<Write> writes);
  [[nodiscard]] Result<void> transact(const std::string& owner, Session& session, std::span<Write> writes);
  [[nodiscard]] bool all_fenced(std::span<Write> writes);
  [[nodiscard]] Result<void> run_plain(std::span<Write> writes);

  InternalTopics& internal_;
  BatchQueues<Write, Session> transactional_;
  BatchQueues<Write> plain_;
};

}  // namespace sluice::store::kafka
