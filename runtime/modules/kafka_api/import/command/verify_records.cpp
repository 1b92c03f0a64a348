// SPDX-License-Identifier: Apache-2.0
// Reads both clusters again and compares them offset by offset. Retention and compaction must explain every difference.
#include <deque>
#include <unordered_set>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/base/clock.hpp"
#include "runtime/modules/kafka_api/import/command/import_state.hpp"

namespace sluice::app {
namespace {

constexpr std::size_t kVerifiedPartitionsMax = 32;  // at a time
constexpr std::size_t kUnexplainedKeysMax = 1U << 16;

// Reads the digests of a partition in Sluice.
class CopyCursor {
 public:
  CopyCursor(const Remote& sluice, const PartitionWork& work, std::int64_t from) : sluice_(sluice), work_(work), next_(from) {}

  // The next record if its offset is below `limit`, or null.
  Result<const RecordDigest*> peek(std::int64_t limit) {
    while (rows_.empty() && !at_end_ && next_ < limit) SLUICE_CHECK(read_page());
    return rows_.empty() || rows_.front().offset >= limit ? nullptr : &rows_.front();
  }
  void pop() { rows_.pop_front(); }

  // As of the last page.
  [[nodiscard]] std::int64_t first() const { return first_; }
  [[nodiscard]] std::int64_t compacted_end() const { return compacted_end_; }
  [[nodiscard]] bool is_full() const { return is_full_; }

 private:
  Result<void> read_page() {
    SLUICE_TRY(const boost::json::value page,
               sluice_.get(fmt::format("/api/v1/import/topics/{}/digests?incarnation={}&partition={}&offset={}",
                                       import_path_segment(work_.topic.name), work_.topic.incarnation, work_.index, next_)));
    for (const boost::json::value& row : page.at("records").as_array()) rows_.push_back(digest_from_json(row));
    first_ = page.at("first_offset").to_number<std::int64_t>();
    compacted_end_ = page.at("compacted_end").to_number<std::int64_t>();
    next_ = page.at("next_offset").to_number<std::int64_t>();
    is_full_ = page.at("is_full").as_bool();
    at_end_ = page.at("at_end").as_bool();
    return {};
  }

  const Remote& sluice_;
  PartitionWork work_;
  std::deque<RecordDigest> rows_;
  std::int64_t next_;
  std::int64_t first_ = 0;
  std::int64_t compacted_end_ = 0;
  bool at_end_ = false;
  bool is_full_ = false;
};

// Compares one partition. If the old cluster has compacted a record away, a later record must have its key; otherwise the copy has missed
// a tombstone. A pass tracks such keys within a range of hashes, which shrinks to bound the memory. Further passes cover the rest.
class PartitionCheck final : public OldPartitionVisitor {
 public:
  PartitionCheck(ImportState& state, const PartitionWork& work, const OldConfigs& configs, std::uint64_t hash_min)
      : state_(state),
        work_(work),
        configs_(configs),
        is_compacted_(configs.is_compacted()),
        from_(std::max(work.partition().old.start, work.partition().verified.resume)),
        to_(work.partition().old.stable_end),
        cursor_(state.sluice, work, work.topic.has_other_writer ? work.partition().verified.resume : from_),
        result_(work.partition().verified),
        hash_min_(hash_min) {}

  // The record that explains a key may be newer than the copy.
  OldRange range() { return {work_.key(), from_, is_compacted_ && from_ < to_ ? INT64_MAX : to_, this}; }

  bool on_record(const OldRecord& record) override {
    const RecordDigest old = RecordDigest::of(record.offset, record.millis, record.view);
    pass_copies_below(std::min(old.offset, to_));
    unexplained_.erase(old.key);
    if (old.offset < to_ && work_.topic.is_ok()) compare(old);
    if (old.offset < to_ || !unexplained_.empty()) return work_.topic.is_ok();
    on_end(to_);
    return false;
  }

  void on_end(std::int64_t offset) override {
    if (offset < to_) return on_error({ImportErrc::kOldCluster, "the old partition ended early"});
    pass_copies_below(to_);
    if (work_.partition().next < to_ && work_.topic.is_ok())
      work_.topic.diverge(work_.index, fmt::format("it ends at {} in the old cluster, and at {} in Sluice", to_, work_.partition().next));
    if (!unexplained_.empty() && work_.topic.is_ok())
      work_.topic.diverge(work_.index, "Sluice has a key that the old cluster has deleted. Its tombstone expired before it was copied");
    has_ended_ = true;
  }

  void on_error(const Error& error) override { work_.note(error); }

  // Returns the first hash of the next pass, if one is needed.
  std::optional<std::uint64_t> finish() {
    if (!has_ended_ || !work_.topic.is_ok()) return std::nullopt;
    if (hash_max_ != UINT64_MAX) return hash_max_ + 1;
    result_.end = to_;
    result_.is_stale = false;
    work_.partition().verified = result_;
    return std::nullopt;
  }

  [[nodiscard]] const PartitionWork& work() const { return work_; }

 private:
  const RecordDigest* copy_below(std::int64_t limit) {
    if (!work_.topic.is_ok()) return nullptr;
    const auto copy = cursor_.peek(limit);
    if (copy) return *copy;
    work_.note(copy.error());
    work_.topic.is_inspected = false;
    return nullptr;
  }

  // Handles the records that only Sluice has.
  void pass_copies_below(std::int64_t limit) {
    for (const RecordDigest* copy = copy_below(limit); copy != nullptr; copy = copy_below(limit)) {
      const bool is_deleted = copy->offset < from_;  // in the old cluster
      if (copy->source != state_.source || (!is_compacted_ && !is_deleted))
        return work_.topic.diverge(work_.index, fmt::format("only Sluice has a record at offset {}", copy->offset));
      unexplained_.erase(copy->key);
      if (copy->key != 0 && !copy->is_tombstone && !is_deleted) track(copy->key);
      cursor_.pop();
    }
  }

  void track(std::uint64_t key) {
    if (key < hash_min_ || key > hash_max_) return;
    unexplained_.insert(key);
    if (unexplained_.size() <= kUnexplainedKeysMax) return;
    hash_max_ = hash_min_ + (hash_max_ - hash_min_) / 2;
    std::erase_if(unexplained_, [&](std::uint64_t other) { return other > hash_max_; });
  }

  void compare(const RecordDigest& old) {
    const RecordDigest* copy = copy_below(old.offset + 1);
    if (!work_.topic.is_ok()) return;
    ++state_.compared_records;
    const std::uint64_t count = old.offset >= result_.end ? 1 : 0;
    result_.resume = old.offset;
    if (copy != nullptr) {
      if (!is_same_record(old, *copy)) work_.topic.diverge(work_.index, fmt::format("the records at offset {} differ", old.offset));
      cursor_.pop();
      result_.records += count;
    } else if (old.offset < cursor_.first() && is_past_retention(old)) {
      result_.expired += count;
    } else if (old.offset < cursor_.first() || old.offset >= cursor_.compacted_end() || old.key == 0) {
      work_.topic.diverge(work_.index, fmt::format("Sluice lacks the record at offset {}", old.offset));
    }
  }

  // A size limit also removes the records of another writer, so it does not show that this record ever arrived.
  [[nodiscard]] bool is_past_retention(const RecordDigest& old) const {
    const std::int64_t age = configs_.number("retention.ms");
    const bool is_old = age >= 0 && old.millis <= system_clock().wall().value() / 1000 - age;
    return (is_old || cursor_.is_full()) && configs_.value("cleanup.policy").contains("delete") &&
           (!work_.topic.has_other_writer || old.offset < work_.partition().verified.end || is_old);
  }

  ImportState& state_;
  PartitionWork work_;
  const OldConfigs& configs_;
  bool is_compacted_;
  std::int64_t from_;
  std::int64_t to_;
  CopyCursor cursor_;
  PartitionImport::Verified result_;
  std::unordered_set<std::uint64_t> unexplained_;
  std::uint64_t hash_min_;
  std::uint64_t hash_max_ = UINT64_MAX;
  bool has_ended_ = false;
};

}  // namespace

Result<void> verify_records(ImportState& state, const std::vector<PartitionWork>& work) {
  std::deque<std::pair<PartitionWork, std::uint64_t>> passes;
  for (const PartitionWork& item : work) passes.emplace_back(item, 0);
  while (!passes.empty()) {
    std::deque<PartitionCheck> checks;
    std::vector<OldRange> ranges;
    for (; !passes.empty() && checks.size() < kVerifiedPartitionsMax; passes.pop_front()) {
      const auto& [item, hash_min] = passes.front();
      if (item.topic.is_ok() && item.topic.configs)
        ranges.push_back(checks.emplace_back(state, item, *item.topic.configs, hash_min).range());
    }
    SLUICE_CHECK(state.old.read(ranges, state.tick));
    for (PartitionCheck& check : checks) {
      if (const auto hash_min = check.finish()) passes.emplace_back(check.work(), *hash_min);
    }
  }
  return {};
}

}  // namespace sluice::app
