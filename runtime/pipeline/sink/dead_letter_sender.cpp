// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/dead_letter_sender.hpp"

#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"
#include "runtime/pipeline/failure.hpp"

namespace sluice::pipeline {

namespace {

constexpr std::size_t kDeadLetterBatchRecordsMax = 200;
constexpr std::uint64_t kDeadLetterBatchBytesMax = 8ULL << 20;

}  // namespace

void DeadLetterSender::send(Instant now) {
  if (sending_ || lane_.doomed().empty() || retry_.waiting(now)) return;
  client::AppendBatch batch;
  for (const DoomedRecord& failed : lane_.doomed()) {
    if (batch.count() == kDeadLetterBatchRecordsMax || batch.size_bytes() >= kDeadLetterBatchBytesMax) break;
    const Record letter = encode_dead_letter(failed.record->record, reason_for(failed));
    if (const auto added = batch.add(letter.view()); !added) {
      if (batch.count() > 0) break;
      return session_.fail(to_outcome(added.error()), /*restartable=*/true);
    }
  }
  sending_ = true;
  const auto handle = [this, count = batch.count()](const Result<client::AppendResult>& result) { on_reply(count, result); };
  session_.context().dead_letters->append(std::move(batch), session_.on_worker<client::AppendResult>(handle));
}

DeadLetterReason DeadLetterSender::reason_for(const DoomedRecord& failed) const {
  DeadLetterReason reason = make_reason(failed.outcome);
  reason.connector = session_.config().key;
  reason.plugin_version = plugin_version_;
  reason.attempts = failed.attempts;
  reason.failed_at = session_.context().clock->wall();
  if (const auto origin = origins_.find(failed.record->offset); origin != origins_.end()) {
    reason.source = origin->second.source;
    reason.source_timestamp = origin->second.source_timestamp;
  } else {
    reason.source = {session_.context().cluster_id, assignment_.topic, assignment_.partition, assignment_.incarnation,
                     failed.record->offset};
    reason.source_timestamp = failed.record->timestamp;
  }
  return reason;
}

void DeadLetterSender::on_reply(std::size_t count, const Result<client::AppendResult>& result) {
  sending_ = false;
  if (!result) return session_.store_failed(retry_, result.error());
  retry_.succeeded();
  lane_.buried(count);
  session_.log().warn("{} records of partition {} of {} became dead letters, offsets {} to {} of {}", count, assignment_.partition,
                      client::to_string(assignment_.topic), result->base_offset, result->next_offset - 1,
                      client::to_string(dead_letter_topic(session_.config().key)));
}

}  // namespace sluice::pipeline
