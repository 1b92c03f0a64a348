// SPDX-License-Identifier: Apache-2.0
// Copies each partition from Sluice's last record on. That record is read again, to notice a partition that is no longer the same.
#include <deque>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/base64.hpp>

#include "core/base/clock.hpp"
#include "core/entry/kafka_records.hpp"
#include "core/partition/compacted_block.hpp"
#include "runtime/modules/kafka_api/import/command/import_state.hpp"
#include "runtime/modules/kafka_api/protocol/record_batch.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::size_t kCopiedPartitionsMax = 256;  // at a time
// One more record of the largest size may follow. In base64, the sum must fit into a request body of 16 MiB.
constexpr std::size_t kCopyRequestBytes = 3U << 20;
constexpr std::string_view kOldTopicChanged = "the old topic was recreated or truncated";

class PartitionCopy final : public OldPartitionVisitor {
 public:
  PartitionCopy(const PartitionWork& work, std::size_t& buffered_bytes)
      : work_(work), partition_(work.partition()), buffered_bytes_(buffered_bytes), next_(partition_.next) {
    if (partition_.last && partition_.last->offset >= partition_.old.start) expected_ = partition_.last;
  }

  OldRange range() {
    const std::int64_t from = std::max(partition_.old.start, partition_.last ? partition_.last->offset : partition_.first);
    return {work_.key(), from, partition_.old.stable_end, this};
  }

  bool on_record(const OldRecord& record) override {
    const RecordDigest digest = RecordDigest::of(record.offset, record.millis, record.view);
    if (expected_ && expected_->offset == record.offset) {
      if (!is_same_record(digest, *std::exchange(expected_, std::nullopt))) diverge(record.offset, "differs");
      work_.topic.is_recognized = true;
    } else if (check_expected(); record.offset < next_) {
      work_.topic.diverge(work_.index, fmt::format("Sluice has no record at offset {}, and continues at {}. It lost power during the "
                                                   "import, or {}",
                                                   record.offset, next_, kOldTopicChanged));
    } else if (work_.topic.is_ok()) {
      add(record, digest);
    }
    return work_.topic.is_ok();
  }

  void on_end(std::int64_t offset) override {
    if (offset < partition_.old.stable_end) return on_error({ImportErrc::kOldCluster, "the old partition ended early"});
    check_expected();
    next_ = std::max(next_, offset);
    has_ended_ = true;
  }

  void on_error(const Error& error) override { work_.note(error); }

  // The request for what was read since the last one, if there is anything to write.
  std::optional<json::object> take_write(std::uint32_t source) {
    // Only a partition without records takes over the old start. The import deletes no record.
    const bool trims = !partition_.last && partition_.old.start > partition_.first && partition_.old.start <= next_;
    if (!work_.topic.is_ok() || (next_ == partition_.next && !trims)) return std::nullopt;
    json::object write{{"name", work_.topic.name},  {"incarnation", work_.topic.incarnation},
                       {"partition", work_.index},  {"source", source},
                       {"offset", partition_.next}, {"next_offset", next_}};
    if (trims) write["first_offset"] = partition_.old.start;
    if (block_.bytes() > 0) write["records"] = base64_encode(as_text(std::exchange(block_, {}).finish(entry::Codec::kLz4)));
    return write;
  }

  // Returns the number of records that were stored.
  std::uint64_t on_written(const json::value& error) {
    if (!error.is_null()) {
      work_.note({ImportErrc::kOldCluster, "Sluice did not store the records: " + std::string(error.as_string())});
      work_.topic.is_inspected = false;
      return 0;
    }
    if (partition_.next > 0) partition_.missed += std::max<std::int64_t>(partition_.old.start - partition_.next, 0);
    if (!partition_.last) partition_.first = std::max(partition_.first, partition_.old.start);
    partition_.next = next_;
    if (added_ > 0) partition_.last = last_added_;
    return std::exchange(added_, 0);
  }

  void finish() {
    if (!has_ended_ || !work_.topic.is_ok()) return;
    partition_.copied_end = partition_.old.stable_end;
  }

 private:
  void diverge(std::int64_t offset, std::string_view how) {
    work_.topic.diverge(work_.index, fmt::format("the record at offset {} {} in the old cluster: {}", offset, how, kOldTopicChanged));
  }

  // Only compaction may have removed Sluice's last record from the old cluster.
  void check_expected() {
    const std::optional<RecordDigest> missing = std::exchange(expected_, std::nullopt);
    if (missing && work_.topic.configs && !work_.topic.configs->is_compacted()) diverge(missing->offset, "is missing");
  }

  void add(const OldRecord& record, const RecordDigest& digest) {
    RecordView view = record.view;
    std::int64_t micros = 0;
    const bool overflows = __builtin_mul_overflow(record.millis, 1000, &micros);
    view.origin_timestamp = record.millis == -1 ? system_clock().wall() : entry::known_origin(micros);
    const Result<void> added = overflows ? fail(Errc::kLimit, fmt::format("its timestamp {} is not in milliseconds", record.millis))
                                         : block_.add({Offset(narrow<std::uint64_t>(record.offset)), {}, view});
    if (!added)
      return on_error({ImportErrc::kIncomplete, fmt::format("cannot copy offset {}: {}", record.offset, added.error().message())});
    buffered_bytes_ += partition::block_bytes(view);
    next_ = record.offset + 1;
    last_added_ = digest;
    ++added_;
  }

  PartitionWork work_;
  PartitionImport& partition_;
  std::size_t& buffered_bytes_;
  std::optional<RecordDigest> expected_;
  std::int64_t next_;  // after the buffered records
  partition::BlockBuilder block_;
  RecordDigest last_added_;
  std::uint64_t added_ = 0;
  bool has_ended_ = false;
};

Result<void> write_copies(ImportState& state, std::deque<PartitionCopy>& copies) {
  json::array writes;
  std::vector<PartitionCopy*> written;
  for (PartitionCopy& copy : copies) {
    std::optional<json::object> write = copy.take_write(state.source);
    if (!write) continue;
    writes.push_back(*std::move(write));
    written.push_back(&copy);
  }
  if (written.empty()) return {};
  json::object request;
  request["writes"] = std::move(writes);
  const auto response = state.sluice.post("/api/v1/import/records", request);
  for (std::size_t i = 0; i < written.size(); ++i)
    state.copied_records += written[i]->on_written(response ? response->at("errors").at(i) : json::value(response.error().message()));
  if (!response) return fail(response.error());
  return {};
}

Result<void> copy_partitions(ImportState& state, std::span<const PartitionWork> work) {
  std::size_t buffered_bytes = 0;
  std::deque<PartitionCopy> copies;
  std::vector<OldRange> ranges;
  for (const PartitionWork& item : work) {
    const PartitionImport& partition = item.partition();
    if (const std::int64_t reached = partition.last ? partition.last->offset + 1 : partition.first; reached > partition.old.end) {
      item.topic.diverge(item.index, fmt::format("it ends at {} in the old cluster, and at {} in Sluice: {}", partition.old.end, reached,
                                                 kOldTopicChanged));
    }
    if (item.topic.is_ok()) ranges.push_back(copies.emplace_back(item, buffered_bytes).range());
  }
  SLUICE_CHECK(state.old.read(ranges, [&]() -> Result<void> {
    if (buffered_bytes < kCopyRequestBytes) return state.tick();
    buffered_bytes = 0;
    return write_copies(state, copies);
  }));
  SLUICE_CHECK(write_copies(state, copies));
  for (PartitionCopy& copy : copies) copy.finish();
  return {};
}

// Once the copy lags by delete.retention.ms, it may have missed a tombstone for a record that is already verified.
void note_copy_time(const ImportState& state, const PartitionWork& item) {
  PartitionImport& partition = item.partition();
  if (partition.copied_end != partition.old.stable_end || !item.topic.configs) return;
  const auto lag = ImportClock::now() - std::exchange(partition.copied_at, state.surveyed_at);
  const bool is_late =
      std::chrono::duration_cast<std::chrono::milliseconds>(lag).count() >= item.topic.configs->number("delete.retention.ms");
  if (is_late && item.topic.configs->is_compacted() && partition.verified.end != partition.copied_end) partition.verified = {};
}

}  // namespace

Result<void> copy_records(ImportState& state) {
  const std::vector<PartitionWork> work = select_partitions(state, [](const PartitionWork& item) {
    const PartitionImport& partition = item.partition();
    return !item.topic.has_other_writer && item.index < item.topic.sluice_partitions && partition.copied_end != partition.old.stable_end;
  });
  for (std::size_t at = 0; at < work.size(); at += kCopiedPartitionsMax)
    SLUICE_CHECK(copy_partitions(state, std::span(work).subspan(at, std::min(kCopiedPartitionsMax, work.size() - at))));
  for (const PartitionWork& item : select_partitions(state, [](const PartitionWork&) { return true; })) note_copy_time(state, item);
  return {};
}

}  // namespace sluice::app
