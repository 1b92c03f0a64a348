// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/mirror/store.hpp>

#include "workspace.hpp"

namespace sluice::mirror {

// The engine's Store, in the entries of a Workspace.
class EntryStore final : public Store {
 public:
  explicit EntryStore(Workspace& work) : work_(work) {}

  void begin() override { work_.begin(); }
  void commit(const std::optional<Progress>& progress) override;
  void rollback() override;
  [[nodiscard]] Progress lock_progress(const Batch& batch) override;

  [[nodiscard]] std::string lock_table(const std::string& key) override { return work_.state.get(kTrackedEntries + key).value_or("{}"); }
  void save_table(const std::string& key, const std::optional<std::string>& state) override;
  [[nodiscard]] std::vector<TableRow> list_tables(const std::string& id) override;
  [[nodiscard]] std::vector<TableRow> list_writers(const std::string& label) override;

  void append_to_queue(const std::string& queue, std::string_view bytes) override;
  [[nodiscard]] std::vector<Chunk> read_queue(const std::string& queue, std::uint64_t after) override;
  void trim_queue(const std::string& queue, std::uint64_t number, std::size_t bytes) override;
  void discard_queue(const std::string& queue) override { trim_queue(queue, load_queue(queue).next, 0); }

  [[nodiscard]] std::string tables_place() const override { return "the mirror's state"; }
  [[nodiscard]] std::string queues_place() const override { return tables_place(); }
  [[nodiscard]] std::string release_hint() const override { return "drop the target table"; }

  struct StoredProgress {
    std::string cluster_id = {};  // a restored log has other offsets, but the same source positions
    Progress progress = {};
  };
  [[nodiscard]] std::optional<StoredProgress> find_progress(const std::string& partition) const;
  void set_progress(const std::string& partition, const StoredProgress& stored);

  // Garbage is the chunks of a failed transaction, and trimmed ones, which are deleted only after the trim is durable.
  void expect_garbage() { has_garbage_ = true; }
  [[nodiscard]] bool has_garbage() const { return has_garbage_; }
  // Call in a transaction of its own.
  void delete_garbage();

 private:
  // The chunks [first, next) belong to the queue, and [kept, first) are garbage.
  struct Queue {
    std::uint64_t kept = 1;
    std::uint64_t first = 1;
    std::uint64_t next = 1;
    std::uint64_t skipped_bytes = 0;  // of the first
  };

  [[nodiscard]] Queue load_queue(const std::string& queue) const;
  void save_queue(const std::string& queue, const Queue& range);
  [[nodiscard]] std::string chunk_key(const std::string& queue, std::uint64_t number) const;
  void share_claim(const std::string& key, const TrackedTable& table, bool is_removed);

  Workspace& work_;
  std::string cluster_id_;  // of the locked partition
  bool has_garbage_ = true;
  bool has_appended_ = false;
};

}  // namespace sluice::mirror
