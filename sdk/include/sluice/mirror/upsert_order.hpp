// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::mirror {

// Keeps a retried dead letter from replacing a newer row in one table of keyed upserts. It does no I/O.
//
// A retried dead letter is ordered by its original offset, for the last 1000 rejected rows. The caller orders a key's records in
// several partitions.
//
// An object takes either Events or Changes. Changes all come from one partition, and may concern several tables.
class UpsertOrder {
 public:
  // For a retried dead letter, `log`, `partition` and `offset` are the original's.
  struct Event {
    std::string_view key{};  // any text that is equal for the records of one row
    std::string_view log{};  // identifies the cluster and the topic's incarnation
    std::uint32_t partition = 0;
    std::uint64_t offset = 0;
    bool is_retried = false;
  };
  // A record that touches several keys. A key stands for a row, or for one kind of change of a row or a table.
  struct Change {
    std::vector<std::string> writes{};
    std::vector<std::string> conflicts{};     // a later write of one of these keys makes the change outdated
    std::vector<std::string> replacements{};  // a later write of one of these keys leaves nothing of the change
    std::string uncertain{};                  // the conflict that may concern another row
    std::string log{};
    std::uint64_t offset = 0;
    bool is_retried = false;
  };
  enum class Decision : std::uint8_t {
    kWrite,
    kSkip,            // the table has a newer row
    kUnorderedRetry,  // write it, and warn that a retried dead letter may have replaced a newer row
    kRefuse,          // only for a Change: writing it would undo a later one, and skipping it could lose values
  };

  // `stored` is a result of encode(). Any other text counts as empty.
  explicit UpsertOrder(std::string_view stored = {});

  // Call it when the record can no longer be rejected. Both calls can be repeated.
  [[nodiscard]] Decision admit(const Event& event);
  void reject(const Event& event);
  // These two are the same for a Change.
  [[nodiscard]] Decision admit_change(const Change& change);
  void reject_change(const Change& change);

  // If false, only retried records need admit().
  [[nodiscard]] bool has_rejections() const { return !rejections_.empty(); }
  // Store it before or with the admitted rows. It is ASCII, and empty if there is nothing to store.
  // After reject_change it is a JSON object.
  [[nodiscard]] std::string encode() const;

 private:
  struct Rejection {
    std::uint64_t number = 0;  // ascends, so the lowest is evicted
    std::uint64_t source = 0;  // a hash of the log and the partition
    std::uint64_t first = 0;   // the row's writes are known from this offset on
    std::uint64_t written = 0;
  };

  [[nodiscard]] bool decode(std::string_view stored);
  void decode_changes(std::string_view stored);
  void remember(const Event& event, std::size_t keys_max);
  [[nodiscard]] Decision decide_retry(const Event& event) const;
  [[nodiscard]] Decision decide_retry(const Change& change) const;

  std::map<std::uint64_t, Rejection> rejections_;  // by the hash of the key
  std::uint64_t rejection_count_ = 0;
  std::string log_;                  // of the rejected Changes
  std::set<std::uint64_t> offsets_;  // of the latest ones
};

}  // namespace sluice::mirror
