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
  return positions_.event_of(*batch_, (*batch_)[row.index], row.key);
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
    upserts::log_skipped_retry(context_, record, target);
    return false;
  }
  rows_.push_back(std::move(row));
  return true;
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
      upserts::report_unordered_retry(context_, codes_.unordered, row.key.substr(0, row.target_size));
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
