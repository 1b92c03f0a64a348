// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

#include "core/base/bytes.hpp"

namespace sluice::node {

// Remembers the newest record of each key whose hash lies in the table's current range. Keys are compared in full.
// A table that reaches its memory limit halves the range and forgets the keys outside it. The caller covers all keys by feeding the same
// records again after each next_range().
class KeyTable {
 public:
  struct Record {
    std::uint64_t index = 0;
    std::uint64_t bytes = 0;
  };

  // Only keys with one and the same 64-bit hash can exceed `bytes_max`.
  explicit KeyTable(std::size_t bytes_max);

  // Returns the record that `record` supersedes, if the table knows one.
  [[nodiscard]] std::optional<Record> replace(Bytes key, Record record);
  // Empties the table and moves to the following hashes. Returns false, and frees the memory, if there are none.
  [[nodiscard]] bool next_range();
  [[nodiscard]] std::size_t bytes() const { return rows_.size() + slots_.size() * sizeof(std::uint32_t); }

 private:
  struct Row {  // followed by the key
    std::uint64_t hash;
    std::uint64_t index;
    std::uint32_t bytes;
    std::uint32_t key_size;
  };
  static constexpr std::uint32_t kEmpty = std::numeric_limits<std::uint32_t>::max();

  [[nodiscard]] Row row_at(std::size_t position) const;
  [[nodiscard]] std::uint32_t& slot_of(std::uint64_t hash, Bytes key);
  // Drops the rows outside the range and indexes the rest.
  void rebuild(std::size_t slots);

  std::size_t bytes_max_;
  std::uint64_t first_hash_ = 0;
  std::uint64_t last_hash_ = std::numeric_limits<std::uint64_t>::max();
  ByteVector rows_;
  std::vector<std::uint32_t> slots_;  // positions in rows_; open addressing, at most half full
  std::size_t count_ = 0;
};

}  // namespace sluice::node
