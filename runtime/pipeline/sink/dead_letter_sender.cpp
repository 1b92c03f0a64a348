// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/dead_letter_sender.hpp"

#include "runtime/pipeline/dead_letters/dead_letter_copy.hpp"
#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"
#include "runtime/pipeline/failure.hpp"

namespace sluice::pipeline {

namespace {

constexpr std::size_t kDeadLetterBatchRecordsMax = 200;
constexpr std::uint64_t kDeadLetterBatchBytesMax = 8ULL << 20;

}  // namespace

void DeadLetterSender::send(Instant now) {
  if (sending_ || lane_.doomed().empty() || retry_.waiting(now)) return;
  if (uncopied_ > 0) return send_copies();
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
  const plugin::Outcome& cause = lane_.doomed().front().outcome;
  session_.context().dead_letters->log_cause(cause.code, cause.text, session_.now());
  // A sink that reads its own copies would multiply a record that always fails.
  const auto& copies = session_.config().failure.dead_letter_copies;
  if (!copies || *copies == assignment_.topic) return lane_.buried(count);
  uncopied_ = count;
  send_copies();
}

// The topic is the user's, who may have deleted it since the last batch.
Result<client::PartitionRef> DeadLetterSender::copy_partition() const {
  SLUICE_TRY(const client::TopicInfo topic, session_.ensure_topic(*session_.config().failure.dead_letter_copies));
  return topic.partitions[assignment_.partition.value() % topic.partitions.size()].ref;
}

void DeadLetterSender::send_copies() {
  const auto partition = copy_partition();
  if (!partition) return session_.store_failed(retry_, partition.error());
  client::AppendBatch batch;
  for (const DoomedRecord& failed : lane_.doomed()) {
    if (batch.count() == uncopied_) break;
    RecordView copy = failed.record->record;
    const Headers headers = dead_letter_copy_headers(copy, reason_for(failed), session_.config().failure.connect_name);
    copy.headers = headers.view();
    if (const auto added = batch.add(copy); !added) {
      if (batch.count() > 0) break;
      return session_.fail(to_outcome(added.error()), /*restartable=*/true);
    }
  }
  sending_ = true;
  const auto handle = [this, count = batch.count()](const Result<client::AppendResult>& result) {
    sending_ = false;
    if (!result) return session_.store_failed(retry_, result.error());
    retry_.succeeded();
    uncopied_ -= count;
    lane_.buried(count);
  };
  session_.store().writer.append_async(*partition, std::move(batch), session_.on_worker<client::AppendResult>(handle));
}

}  // namespace sluice::pipeline
