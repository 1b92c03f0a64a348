// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/transactions/history.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::sim::transactions {

History::Serial History::begin(std::size_t transactional_id) {
  transactions_.push_back({transactional_id});
  return std::ssize(transactions_) - 1;
}

std::size_t History::add_record(Serial serial, std::string key) {
  records_.push_back({serial, std::move(key)});
  return records_.size() - 1;
}

void History::on_stored(std::size_t partition, Offset offset, std::size_t record) {
  if (stored_.at(partition).try_emplace(offset, Stored{record}).first->second.record != record)
    scene_.violate(Violation::Kind::kUnexpected, fmt::format("partition {} acknowledged offset {} for two records", partition, offset));
}

void History::on_commit_sent(Serial serial, bool has_offset) {
  transactions_.at(serial).is_commit_sent = true;
  transactions_.at(serial).has_offset = has_offset;
}

void History::on_commit_acknowledged(Serial serial) {
  transactions_.at(serial).is_acknowledged = true;
  on_visible(serial, "its acknowledgement");
}

void History::on_visible(Serial serial, std::string_view part) {
  Transaction& transaction = transactions_.at(serial);
  if (!transaction.is_commit_sent)
    return scene_.violate(Violation::Kind::kAbortedRead, fmt::format("transaction {} sent no commit, but {} is visible", serial, part));
  transaction.is_committed = true;
  Serial& offset = offsets_.at(transaction.transactional_id);
  if (transaction.has_offset) offset = std::max(offset, serial);
}

void History::report_missing(Serial serial, std::string_view part) {
  const bool is_acknowledged = transactions_.at(serial).is_acknowledged;
  scene_.violate(is_acknowledged ? Violation::Kind::kLostCommit : Violation::Kind::kTorn,
                 fmt::format("transaction {} is {}, but {} is missing", serial, is_acknowledged ? "acknowledged" : "visible", part));
}

void History::on_read(std::size_t partition, Offset from, const client::ReadResult& result) {
  std::map<Offset, Stored>& stored = stored_.at(partition);
  const auto skip_to = [&](Offset end) {
    for (auto at = stored.lower_bound(from); at != stored.end() && at->first < end; ++at)
      (at->first < result.compacted_end ? at->second.is_compacted : at->second.is_skipped) = true;
  };
  for (const client::LogRecord& found : result.records) {
    skip_to(found.offset);
    from = found.offset.next();
    const std::size_t number = std::stoull(std::string(as_text(found.record.payload.value_or(Bytes()))));
    Record& record = records_.at(number);
    on_stored(partition, found.offset, number);
    if (std::exchange(record.read_at, found.offset).value_or(found.offset) != found.offset)
      scene_.violate(Violation::Kind::kUnexpected, fmt::format("record {} of transaction {} is visible twice", number, record.serial));
    Offset& newest = newest_read_.at(partition)[record.key];
    newest = std::max(newest, found.offset);
    if (record.serial != kNoTransaction) on_visible(record.serial, "a record");
  }
  skip_to(result.next);
}

void History::on_fetched(Serial expected, Serial fetched) {
  if (fetched != kNoTransaction) on_visible(fetched, "its consumer offset");
  if (fetched < expected) report_missing(expected, "its consumer offset");
}

std::vector<History::Serial> History::acknowledged() const {
  std::vector<Serial> serials;
  for (Serial serial = 0; serial < std::ssize(transactions_); ++serial) {
    if (transactions_[serial].is_acknowledged) serials.push_back(serial);
  }
  return serials;
}

void History::on_restore(const std::vector<Serial>& acknowledged) {
  for (Transaction& transaction : transactions_) transaction.is_committed = transaction.is_acknowledged = false;
  for (auto& partition : stored_) {
    for (auto& [offset, stored] : partition) stored = {stored.record};
  }
  newest_read_ = {};
  std::ranges::fill(offsets_, kNoTransaction);
  for (const Serial serial : acknowledged) on_commit_acknowledged(serial);
}

void History::report_if_committed(std::size_t partition, Offset offset, const Stored& stored) {
  const Serial serial = records_.at(stored.record).serial;
  if (serial != kNoTransaction && transactions_.at(serial).is_committed)
    report_missing(serial, fmt::format("offset {} of partition {}", offset, partition));
}

void History::check_skipped() {
  for (std::size_t partition = 0; partition < kPartitions; ++partition) {
    for (const auto& [offset, stored] : stored_.at(partition)) {
      if (stored.is_skipped) report_if_committed(partition, offset, stored);
    }
  }
}

void History::check_compacted(std::size_t partition, Offset floor) {
  for (const auto& [offset, stored] : stored_.at(partition)) {
    if (offset < floor || !stored.is_compacted) continue;
    if (newest_read_.at(partition)[records_.at(stored.record).key] <= offset) report_if_committed(partition, offset, stored);
  }
}

}  // namespace sluice::sim::transactions
