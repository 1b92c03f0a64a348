// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/documents/retry_order.hpp"

#include <fmt/format.h>

#include "connectors/lib/documents/worker_state.hpp"

namespace sluice::documents {

using Decision = mirror::UpsertOrder::Decision;

std::string RetryOrder::note_key(const Batch::Location& partition) const {
  return fmt::format("order/{}/{}/{}/{}", context_.connector_key(), partition.stream, partition.topic, partition.partition);
}

RetryOrder::Note& RetryOrder::note_at(const std::string& key) {
  std::shared_ptr<Note>& note = notes_[key];
  if (!note) note = share_among_workers<Note>(key);
  return *note;
}

void RetryOrder::assign(std::span<const Assignment> parts) {
  for (const Assignment& part : parts) {
    Note& note = note_at(note_key({.stream = part.stream(), .topic = part.topic(), .partition = part.partition()}));
    const std::scoped_lock lock(note.mutex);
    note.is_loaded = note.has_changes;
  }
}

void RetryOrder::run(const Batch& batch, const std::function<void()>& write_batch) {
  batch_ = &batch;
  locked_.clear();
  expected_.clear();
  rows_.clear();
  settled_ = 0;
  const bool is_retry = batch[0].is_redriven();
  for (std::uint32_t i = 0; i < (is_retry ? batch.size() : 1); ++i) {
    const std::string key = note_key(batch.origin_of(batch[i]));
    locked_[key] = &note_at(key);
  }
  // Every worker locks in the order of the keys.
  std::vector<std::unique_lock<std::mutex>> locks;
  for (const auto& [key, note] : locked_) {
    locks.emplace_back(note->mutex);
    if (is_retry) note->is_loaded = note->has_changes;  // the partition's worker may be on another node
  }
  write_batch();
}

RetryOrder::Note& RetryOrder::loaded_note(const Record& record) {
  const auto& [key, note] = *(locked_.size() == 1 ? locked_.begin() : locked_.find(note_key(batch_->origin_of(record))));
  if (!note->is_loaded) {
    note->stored = store_.read(key);
    note->order = mirror::UpsertOrder(note->stored);
    note->is_loaded = true;
  }
  return *note;
}

mirror::UpsertOrder::Event RetryOrder::event_of(const Row& row) {
  const auto name_of = [](const auto& log) { return fmt::format("{} {} {}", log.cluster_id_high, log.cluster_id_low, log.incarnation); };
  const Record record = (*batch_)[row.index];
  const sluice_origin* const origin = record.abi().origin;
  log_ = origin != nullptr ? name_of(*origin) : name_of(batch_->abi());
  return {.key = row.key,
          .log = log_,
          .partition = batch_->origin_of(record).partition,
          .offset = origin != nullptr ? origin->offset : record.offset(),
          .is_retried = origin != nullptr};
}

bool RetryOrder::admit(std::uint32_t index, std::string_view target, std::string_view id, bool merges) {
  const Record record = (*batch_)[index];
  Note& note = loaded_note(record);
  Row row{.index = index, .target_size = target.size(), .key = std::string(target).append(1, '\0').append(id)};
  if (record.is_redriven() && expected_.try_emplace(&note, note.order).first->second.admit(event_of(row)) == Decision::kSkip) {
    if (merges) {
      throw RecordError(codes_.record, "the retried record would overwrite newer fields of its document",
                        {.hint = "Have the source send the row again, and purge the dead letters."});
    }
    context_.log(LogLevel::kInfo,
                 fmt::format("skipped the retried record at offset {}, because {} has a newer document", event_of(row).offset, target));
    return false;
  }
  rows_.push_back(std::move(row));
  return true;
}

void RetryOrder::report_unordered(const std::string& target) const {
  if (context_.lasting_condition(codes_.unordered, target).is_open()) return;
  context_.raise_condition({.code = codes_.unordered,
                            .subject = target,
                            .text = "a retried dead letter may have replaced a newer document in " + target,
                            .hint = "Compare the retried rows with the source, or read them again."});
  context_.sync_conditions();
}

// The records are written already. After a crash, they are written and noted again, because they were not delivered.
void RetryOrder::settle(std::uint32_t end, const std::function<bool(std::uint32_t)>& is_rejected) {
  for (; settled_ < rows_.size() && rows_[settled_].index < end; ++settled_) {
    const Row& row = rows_[settled_];
    const Record record = (*batch_)[row.index];
    Note& note = loaded_note(record);
    if (is_rejected(row.index)) {
      note.order.reject(event_of(row));
    } else if (!record.is_redriven() && !note.order.has_rejections()) {
      continue;
    } else if (note.order.admit(event_of(row)) == Decision::kUnorderedRetry) {
      report_unordered(row.key.substr(0, row.target_size));
    }
    note.has_changes = true;
  }
  for (const auto& [key, note] : locked_) save(key, *note);
}

// A note that was never stored can stay in memory, because its loss only makes a retry unordered. An outdated one would mislead.
void RetryOrder::save(const std::string& key, Note& note) const {
  if (!note.has_changes) return;
  std::string text = note.order.encode();
  if (text != note.stored && (text == note.refused || !store_.write(key, text))) {
    if (!note.stored.empty()) throw ConnectorError(codes_.server, "the destination refuses to update the sink's state " + key);
    note.refused = std::move(text);
    return;
  }
  note.stored = std::move(text);
  note.refused.reset();
  note.has_changes = false;
}

}  // namespace sluice::documents
