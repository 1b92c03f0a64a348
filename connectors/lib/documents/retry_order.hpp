// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/upserts/retries.hpp"

namespace sluice::documents {

// Keeps a retried dead letter from replacing a newer document, outside cdc mode.
//
// A partition gets a note in the destination at its first rejection. Another worker may run the retry, so the workers share each note,
// and lock it while they write the partition's records. One thread at a time.
class RetryOrder {
 public:
  struct Store {
    std::function<std::string(const std::string& key)> read;                     // empty if the note is missing or forbidden
    std::function<bool(const std::string& key, const std::string& text)> write;  // false if the destination forbids it
  };
  struct Codes {
    const char* unordered;  // of the warning that a retry may have replaced a newer document
    const char* record;     // of a refused retry
    const char* server;     // of a note that cannot be updated
  };

  RetryOrder(const Context& context, Store store, Codes codes) : context_(context), store_(std::move(store)), codes_(codes) {}

  // Another node may have changed the notes of these partitions.
  void assign(std::span<const Assignment> parts);
  // `write_batch` calls the other two functions.
  void run(const Batch& batch, const std::function<void()>& write_batch);
  // Call it in the order of the batch, for each record that can replace the document `id`. Returns false if that document is newer.
  // Skipping a record that `merges` its fields could lose some of them, so such a record gets a RecordError instead.
  [[nodiscard]] bool admit(std::uint32_t index, std::string_view target, std::string_view id, bool merges);
  // Stores the results of the records before `end` that have none yet. Call it before they are delivered or failed.
  void settle(std::uint32_t end, const std::function<bool(std::uint32_t index)>& is_rejected);

 private:
  struct Note {
    std::mutex mutex;
    mirror::UpsertOrder order;
    std::string stored;
    std::optional<std::string> refused;  // the last text that the destination has refused
    bool is_loaded = false;
    bool has_changes = false;  // `order` may differ from `stored`
  };
  struct Row {
    std::uint32_t index;
    std::size_t target_size;
    std::string key;  // the target, a NUL and the id
  };

  [[nodiscard]] std::string note_key(const Batch::Location& partition) const;
  [[nodiscard]] Note& note_at(const std::string& key);
  [[nodiscard]] Note& loaded_note(const Record& record);
  // Valid until the next call, and as long as `row`.
  [[nodiscard]] mirror::UpsertOrder::Event event_of(const Row& row);
  void save(const std::string& key, Note& note) const;

  const Context& context_;
  const Store store_;
  const Codes codes_;
  std::map<std::string, std::shared_ptr<Note>> notes_;  // by key

  // The state of one batch.
  const Batch* batch_ = nullptr;
  std::map<std::string, Note*> locked_;            // by key
  std::map<Note*, mirror::UpsertOrder> expected_;  // each note as if the admitted retries were written
  std::vector<Row> rows_;
  std::size_t settled_ = 0;  // of rows_
  upserts::RecordPositions positions_;
};

}  // namespace sluice::documents
