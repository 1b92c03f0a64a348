// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace sluice::mirror {

// Keeps a retried dead letter from replacing a newer row in one table of keyed upserts. It does no I/O.
//
// A retried dead letter is ordered by its original offset, for the last 1000 rejected rows. The caller orders a key's records in
// several partitions.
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
  enum class Decision : std::uint8_t {
    kWrite,
    kSkip,            // the table has a newer row
    kUnorderedRetry,  // write it, and warn that a retried dead letter may have replaced a newer row
  };

  // `stored` is a result of encode(). Any other text counts as empty.
  explicit UpsertOrder(std::string_view stored = {});

  // Call it when the record can no longer be rejected. Both calls can be repeated.
  [[nodiscard]] Decision admit(const Event& event);
  void reject(const Event& event);

  // If false, only retried records need admit().
  [[nodiscard]] bool has_rejections() const { return !rejections_.empty(); }
  // Store it before or with the admitted rows. It is ASCII, and empty if there is nothing to store.
  [[nodiscard]] std::string encode() const;

 private:
  struct Rejection {
    std::uint64_t number = 0;  // ascends, so the lowest is evicted
    std::uint64_t source = 0;  // a hash of the log and the partition
    std::uint64_t first = 0;   // the row's writes are known from this offset on
    std::uint64_t written = 0;
  };

  [[nodiscard]] bool decode(std::string_view stored);
  [[nodiscard]] Decision admit_retried(std::uint64_t row, const Event& event);

  std::map<std::uint64_t, Rejection> rejections_;  // by the hash of the key
  std::uint64_t rejection_count_ = 0;
};

}  // namespace sluice::mirror
