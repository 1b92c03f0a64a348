// SPDX-License-Identifier: Apache-2.0
#include "mirror_writer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <deque>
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

  [[nodiscard]] std::string partition() const { return fmt::format("{}/{}:{}:{}", stream_, topic_, batch().partition(), batch().epoch()); }
  // The first record that is not completed.
  [[nodiscard]] std::uint32_t next() const { return next_; }
  [[nodiscard]] bool is_done() const { return next_ == records_.size(); }

  void complete(const mirror::Mirror::Accepted& accepted) {
    complete(std::exchange(next_, accepted.end), accepted.end);
    if (!accepted.rejection) return;
    complete(next_, next_ + 1, &*accepted.rejection);
    ++next_;
  }

  void fail_rest(Outcome failure) const {
    if (failure.outcome_class == OutcomeClass::kPermanent) failure.outcome_class = OutcomeClass::kTransient;
    failure.scope = OutcomeScope::kConnector;
    for (const auto& part : parts_) part.first->fail_rest(failure);
  }

 private:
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

  std::string stream_;
  std::string topic_;
  std::vector<std::pair<const Completion*, std::uint32_t>> parts_;  // with their sizes
  std::vector<sluice_record> records_;
  sluice_batch abi_{};
  std::uint32_t next_ = 0;
};

bool continues_batch(const Batch& earlier, const Batch& later) {
  return earlier.epoch() == later.epoch() && earlier.incarnation() == later.incarnation() &&
         earlier[earlier.size() - 1].offset() <= later[0].offset();
}

}  // namespace

MirrorWriter::MirrorWriter(const Settings& settings, const Context& context, std::stop_token stop, const Dialect& dialect)
    : target_(settings, context, std::move(stop), dialect),
      mirror_(target_, settings.mirror_options({.record_error = "clickhouse.rejected"}), context) {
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
  std::vector<Batches> remaining;
  remaining.reserve(partitions.size());
  for (const auto& entry : partitions) remaining.emplace_back(entry.second);
  while (true) {
    std::vector<Batches> round;
    for (Batches& rest : remaining) {
      if (rest.empty() || !rest.front()->completion.wanted()) continue;
      std::size_t count = 1;
      while (count < rest.size() && continues_batch(rest[count - 1]->batch, rest[count]->batch)) ++count;
      round.push_back(rest.first(count));
      rest = rest.subspan(count);
    }
    if (round.empty()) return;
    write_round(round, ordered);
  }
}

void MirrorWriter::write_round(std::span<const Batches> round, bool ordered) {
  std::deque<MergedBatch> merged;
  std::vector<Batch> batches;
  for (const Batches queued : round) {
    const MergedBatch& added = merged.emplace_back(queued);
    // The engine would skip the failed records once it has stored a later offset.
    const auto failed = failed_offsets_.find(added.partition());
    if (failed != failed_offsets_.end() && failed->second < added.batch()[0].offset()) {
      added.fail_rest(
          ConnectorError("clickhouse.table", "earlier change events of the partition have failed, and must be applied first").outcome());
      merged.pop_back();
    } else {
      failed_offsets_.erase(added.partition());
      batches.push_back(added.batch());
    }
  }
  const std::optional<Outcome> failure = failure_of([&] {
    const std::vector<mirror::Mirror::Accepted> accepted = mirror_.accept_all(batches);
    for (std::size_t i = 0; i < accepted.size(); ++i) merged[i].complete(accepted[i]);
    for (MergedBatch& each : merged) {
      while (!each.is_done()) each.complete(mirror_.accept(each.batch(), each.next()));
    }
  });
  for (const MergedBatch& each : merged) {
    if (!failure || each.is_done()) continue;
    if (!ordered) failed_offsets_.try_emplace(each.partition(), each.batch()[each.next()].offset());
    each.fail_rest(*failure);
  }
}

}  // namespace sluice::clickhouse_sink
