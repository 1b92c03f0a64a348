// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include <sluice/mirror/marks.hpp>
#include <sluice/mirror/table_target.hpp>

namespace sluice::mirror {

// A connector's named texts, which change atomically on top of TableTarget::write_state.
//
// One stored value, the head, holds the entries that have changed lately, so writing it commits them. When it grows large, they move to
// buckets, whose number grows with the state. The cost of a commit therefore does not depend on the number of tables.
class State final : public Notes {
 public:
  explicit State(TableTarget& target) : target_(target) {}

  // Selects the job. Precedes the other calls.
  void open(std::string prefix);
  [[nodiscard]] const std::string& prefix() const { return prefix_; }
  // Reads what other workers have saved. Returns true if there was something. Does nothing while there are unsaved commits.
  bool refresh();
  // Discards the unsaved commits.
  void forget();

  [[nodiscard]] std::optional<std::string> get(const std::string& key) const;
  // The entries whose keys start with `key_prefix`, and whose values contain `text`.
  [[nodiscard]] Entries list(const std::string& key_prefix, std::string_view text) const;
  [[nodiscard]] Entries list(const std::string& key_prefix) const override { return list(key_prefix, {}); }
  // May also be true if this transaction has deleted them.
  [[nodiscard]] bool has_any(const std::string& key_prefix) const;
  // Takes effect at commit. No value deletes the entry.
  void set(const std::string& key, std::optional<std::string> value) override { pending_[key] = std::move(value); }
  // Outlasts a rollback.
  void set_committed(const std::string& key, const std::optional<std::string>& value) override;
  void commit();
  void rollback() { pending_.clear(); }

  [[nodiscard]] bool is_loaded() const { return head_.has_value(); }
  [[nodiscard]] bool is_saved() const { return is_saved_; }
  // Grows with each committed change.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  // Stores the committed entries.
  void save();

 private:
  void load(const std::string& head);
  void write_head();
  [[nodiscard]] std::string bucket_key(std::size_t index, std::size_t buckets) const;
  void spill();

  TableTarget& target_;
  std::string prefix_;
  std::optional<std::string> head_;  // as last read or written; absent before the first refresh
  std::uint64_t spills_ = 0;
  std::size_t buckets_ = 0;
  Entries entries_;
  std::set<std::string> recent_;  // the keys that the head has
  std::map<std::string, std::optional<std::string>> pending_;
  bool is_saved_ = true;
  std::uint64_t changes_ = 0;
};

[[nodiscard]] inline std::uint64_t stored_count(JsonValue value) {
  return static_cast<std::uint64_t>(value.as_int64().value_or(0));
}

}  // namespace sluice::mirror
