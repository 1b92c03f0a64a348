// SPDX-License-Identifier: Apache-2.0
#include "mirror_writer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

namespace sluice::clickhouse_sink {
namespace {

// A view of the records of several batches. It keeps no other pointer into them, because the daemon frees each when it is completed.
class MergedBatch {
 public:
  explicit MergedBatch(std::span<const QueuedBatch* const> batches)
      : stream_(batches.front()->batch.stream()), topic_(batches.front()->batch.topic()) {
    std::memcpy(&abi_, &batches.front()->batch.abi(), std::min<std::size_t>(sizeof abi_, batches.front()->batch.abi().struct_size));
    for (const QueuedBatch* queued : batches) {
      parts_.emplace_back(&queued->completion, queued->batch.size());
      for (const Record record : queued->batch) {
        std::memcpy(&records_.emplace_back(), &record.abi(), std::min<std::size_t>(sizeof(sluice_record), abi_.record_stride));
      }
    }
    abi_.stream = abi_text(stream_);
    abi_.topic = abi_text(topic_);
    abi_.record_stride = sizeof(sluice_record);
    abi_.record_count = static_cast<std::uint32_t>(records_.size());
    abi_.records = records_.data();
  }

  [[nodiscard]] Batch batch() const { return Batch(abi_); }

  // Completes the records in [begin, end) as delivered, or with the failure.
  void complete(std::uint32_t begin, std::uint32_t end, const Outcome* failure = nullptr) const {
    std::uint32_t start = 0;
    for (const auto& [completion, size] : parts_) {
      const std::uint32_t first = std::max(begin, start);
      const std::uint32_t last = std::min(end, start + size);
      if (first < last && failure != nullptr) completion->fail(first - start, *failure);
      if (first < last && failure == nullptr) completion->deliver(first - start, last - first);
      start += size;
    }
  }

 private:
  std::string stream_;
  std::string topic_;
  std::vector<std::pair<const Completion*, std::uint32_t>> parts_;  // with their sizes
  std::vector<sluice_record> records_;
  sluice_batch abi_{};
};

bool continues_batch(const Batch& earlier, const Batch& later) {
  return earlier.epoch() == later.epoch() && earlier.incarnation() == later.incarnation() &&
         earlier[earlier.size() - 1].offset() <= later[0].offset();
}

}  // namespace

MirrorWriter::MirrorWriter(const Settings& settings, const Context& context, std::stop_token stop, const Dialect& dialect)
    : target_(settings, context, std::move(stop), dialect),
      mirror_(target_,
              {.record_error = "clickhouse.rejected",
               .apply_truncates = settings.apply_truncates,
               .create_tables = settings.create_tables,
               .follow_migrations = settings.follow_migrations,
               .rename_tables = settings.follow_migrations},
              context) {
  target_.prepare();
}

void MirrorWriter::assign(std::span<const Assignment> parts) {
  target_.note_assignment();
  mirror_.assign(parts);
  mirror_.start_maintenance();
}

void MirrorWriter::write(std::span<const QueuedBatch> batches, bool ordered) {
  std::map<std::size_t, std::vector<const QueuedBatch*>> partitions;
  const std::vector<std::size_t> numbers = number_partitions(batches);
  for (std::size_t i = 0; i < batches.size(); ++i) partitions[numbers[i]].push_back(&batches[i]);
  for (const auto& entry : partitions) {
    for (Batches rest = entry.second; !rest.empty() && rest.front()->completion.wanted();) {
      std::size_t count = 1;
      while (count < rest.size() && continues_batch(rest[count - 1]->batch, rest[count]->batch)) ++count;
      write_merged(rest.first(count), ordered);
      rest = rest.subspan(count);
    }
  }
}

void MirrorWriter::write_merged(Batches batches, bool ordered) {
  const MergedBatch merged(batches);
  const Batch batch = merged.batch();
  const std::string partition = fmt::format("{}/{}:{}:{}", batch.stream(), batch.topic(), batch.partition(), batch.epoch());
  std::uint32_t next = 0;
  std::optional<Outcome> failure = failure_of([&] {
    // The engine would skip the failed records once it has stored a later offset.
    if (const auto failed = failed_offsets_.find(partition); failed != failed_offsets_.end() && failed->second < batch[0].offset()) {
      throw ConnectorError("clickhouse.table", "earlier change events of the partition have failed, and must be applied first");
    }
    failed_offsets_.erase(partition);
    while (next < batch.size()) {
      const mirror::Mirror::Accepted accepted = mirror_.accept(batch, next);
      merged.complete(std::exchange(next, accepted.end), accepted.end);
      if (!accepted.rejection) continue;
      merged.complete(next, next + 1, &*accepted.rejection);
      ++next;
    }
  });
  if (!failure) return;
  if (!ordered) failed_offsets_.try_emplace(partition, batch[next].offset());
  if (failure->outcome_class == OutcomeClass::kPermanent) failure->outcome_class = OutcomeClass::kTransient;
  failure->scope = OutcomeScope::kConnector;
  for (const QueuedBatch* queued : batches) queued->completion.fail_rest(*failure);
}

}  // namespace sluice::clickhouse_sink
