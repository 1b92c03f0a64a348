// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <vector>

#include "core/client/types.hpp"
#include "tests/simulation/transactions/scene.hpp"

namespace sluice::sim::transactions {

// What the clients have written and seen. It knows nothing of the coordinator's state: a transaction counts as committed once its
// producer is told so, or once a client sees any part of it.
class History {
 public:
  // Numbers the transactions of all producers. A transaction commits its serial as the consumer offset of its transactional id.
  using Serial = std::int64_t;
  static constexpr Serial kNoTransaction = -1;

  explicit History(Scene& scene) : scene_(scene) {}

  [[nodiscard]] Serial begin(std::size_t transactional_id);
  // Returns the record's number, which is also its payload.
  [[nodiscard]] std::size_t add_record(Serial serial, std::string key);
  void on_stored(std::size_t partition, Offset offset, std::size_t record);
  void on_commit_sent(Serial serial, bool has_offset);
  void on_commit_acknowledged(Serial serial);

  void on_read(std::size_t partition, Offset from, const client::ReadResult& result);
  // The newest committed transaction of that id with an offset. An OffsetFetch that starts now must return it or a later one.
  [[nodiscard]] Serial committed_offset(std::size_t transactional_id) const { return offsets_.at(transactional_id); }
  void on_fetched(Serial expected, Serial fetched);

  // A backup must hold the transactions that were acknowledged before its start.
  [[nodiscard]] std::vector<Serial> acknowledged() const;
  // Forgets what clients have seen, except for those acknowledgements.
  void on_restore(const std::vector<Serial>& acknowledged);

  // Checks that no reader skipped a committed record.
  void check_skipped();
  // Checks that compaction removed only superseded records. A reader must have read the partition from `floor` to its end.
  void check_compacted(std::size_t partition, Offset floor);

 private:
  struct Transaction {
    std::size_t transactional_id = 0;
    bool is_commit_sent = false;
    bool has_offset = false;
    bool is_committed = false;
    bool is_acknowledged = false;
  };
  struct Record {
    Serial serial = kNoTransaction;
    std::string key{};
    std::optional<Offset> read_at{};
  };
  struct Stored {
    std::size_t record = 0;
    bool is_skipped = false;
    bool is_compacted = false;
  };

  void on_visible(Serial serial, std::string_view part);
  void report_missing(Serial serial, std::string_view part);
  void report_if_committed(std::size_t partition, Offset offset, const Stored& stored);

  Scene& scene_;
  std::vector<Transaction> transactions_;
  std::vector<Record> records_;
  std::array<std::map<Offset, Stored>, kPartitions> stored_;
  std::array<std::map<std::string, Offset>, kPartitions> newest_read_;  // by key
  std::vector<Serial> offsets_ = std::vector<Serial>(kTransactionalIds, kNoTransaction);
};

}  // namespace sluice::sim::transactions
