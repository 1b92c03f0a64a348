// SPDX-License-Identifier: Apache-2.0
// How the records of a poll get into the log, and the source's state with them.
#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"
#include "runtime/pipeline/health/condition_store.hpp"
#include "runtime/pipeline/source/source_worker.hpp"

namespace sluice::pipeline {

client::SourceState SourceWorker::next_state(Polled& polled, const SourceSplit& split) const {
  const PolledRecords& records = polled.records;
  client::SourceState next{.connector = split.state.connector,
                           .state_version = split.state.state_version,
                           .writer_version = descriptor_.version.substr(0, partition::kWriterVersionMax),
                           .sequence = split.sequence_tried + 1,
                           .accounting = split.state.accounting,
                           .in = split.state.in};
  if (polled.report.state) {
    next.bytes = *std::move(polled.report.state);
    next.state_version = descriptor_.state_version;
  } else {
    next.bytes = split.state.bytes;
  }
  next.accounting.delivered += records.records;
  next.accounting.skipped += records.skipped;
  next.accounting.dead_lettered += records.dead_letters.size();
  next.accounting.filtered += records.filtered;
  next.in += records.records + records.filtered + records.skipped + records.dead_letters.size();
  return next;
}

bool SourceWorker::has_room(const Polled& polled) const {
  const client::PartitionRef partition = polled.records.parts.back().to;
  const client::SourceState& state = splits_.at(*polled.report.split).state;
  const auto load = context_.store->states.source_load(partition);
  const auto stored = context_.store->states.source_state(partition, state.connector);
  if (!load || !stored) return true;  // the append says why
  const ByteVector& bytes = polled.report.state ? *polled.report.state : state.bytes;
  return load->state_bytes + bytes.size() <= partition::kSourceStatesBytesMax + (*stored ? (*stored)->bytes.size() : 0);
}

Result<void> SourceWorker::append_all(Polled& polled) {
  SourceSplit& split = splits_.at(*polled.report.split);
  // What goes before the state would go into the log again with every attempt.
  if (split.refused && !has_room(polled)) return fail(*split.refused);

  SLUICE_CHECK(context_.conditions->sync());
  // First what does not carry the state, all at once. Only when the log has it may the state say so.
  SLUICE_CHECK(append_dead_letters(polled.records.dead_letters));
  std::vector<PolledRecords::Part>& parts = polled.records.parts;
  for (std::size_t i = 0; i + 1 < parts.size(); ++i) {
    SLUICE_TRY(const Epoch epoch, epoch_for(split, parts[i]));
    parts[i].batch.set_fence(split.state.connector, epoch);
  }
  std::vector<store::PartitionBatch> with_state;
  for (std::size_t i = 0; i + 1 < parts.size(); ++i) {
    if (context_.store->writer.has_transactions()) {
      with_state.push_back({parts[i].to, std::move(parts[i].batch)});
    } else {
      start_append(parts[i].to, std::move(parts[i].batch));
    }
  }
  SLUICE_CHECK(await_appends());

  client::SourceState next = next_state(polled, split);
  PolledRecords::Part& last = parts.back();
  SLUICE_CHECK(split.patcher.set_state(last.batch, last.to, split.epochs[last.place], split.state, next));
  split.sequence_tried = next.sequence;
  with_state.push_back({last.to, std::move(last.batch)});
  context_.store->writer.append_transaction(std::move(with_state), counted());
  if (polled.report.records > 0) poll_ahead();  // an origin that has nothing is asked at its own pace
  if (ahead_) {
    for (PolledRecords::Part& part : ahead_->records.parts) context_.store->writer.compress_ahead(part.to, part.batch);
  }
  const auto appended = await_appends();
  if (!appended && appended.error().is(client::Errc::kPartitionLimit)) split.refused = appended.error();
  if (!appended) split.patcher = {};
  SLUICE_CHECK(appended);
  client::SourceState replaced = std::exchange(split.state, std::move(next));
  if (context_.store->writer.accepts_state_patches()) split.patcher.stored(last.to, std::move(replaced));
  return {};
}

Result<Epoch> SourceWorker::epoch_for(SourceSplit& split, const PolledRecords::Part& part) {
  if (part.place < split.epochs.size()) return split.epochs[part.place];
  if (const auto known = split.routed_epochs.find(part.to); known != split.routed_epochs.end()) return known->second;
  SLUICE_TRY(const auto begun, context_.store->states.begin_source(part.to, {split.state.connector, context_.placement}));
  return split.routed_epochs[part.to] = begun.epoch;
}

Result<void> SourceWorker::append_dead_letters(const std::vector<Record>& letters) {
  if (letters.empty()) return {};
  client::AppendBatch batch;
  for (const Record& letter : letters) SLUICE_CHECK(batch.add(letter.view()));
  context_.dead_letters->append(std::move(batch), counted());
  SLUICE_CHECK(await_appends());
  if (const auto first = decode_dead_letter(letters.front().view()))
    context_.dead_letters->log_cause(first->reason.code, first->reason.text, now());
  return {};
}

void SourceWorker::start_append(client::PartitionRef to, client::AppendBatch batch) {
  context_.store->writer.append_async(to, std::move(batch), counted());
}

client::Completion<client::AppendResult> SourceWorker::counted() {
  ++under_way_;
  return [this, inbox = inbox_, latencies = context_.latencies, clock = context_.clock,
          began = now()](Result<client::AppendResult> result) mutable {
    latencies->observe(Stage::kAppend, clock->monotonic() - began);
    inbox->post([this, result = std::move(result)] {
      --under_way_;
      if (!result && !append_error_) append_error_ = result.error();
    });
  };
}

Result<void> SourceWorker::await_appends() {
  while (under_way_ > 0) {
    if (stopping() && now() >= end_by()) {
      uncertain_ = true;
      return fail(sluice::Errc::kTimeout, "the append was not acknowledged before the shutdown deadline");
    }
    wait(stopping() ? end_by() : now() + kPollWaitMax);
  }
  if (!append_error_) return {};
  Error error = *std::move(append_error_);
  append_error_.reset();
  return fail(std::move(error));
}

}  // namespace sluice::pipeline
