// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <sluice/compare/table.hpp>

namespace sluice::compare {

// Hashes the canonical values of one row at a time.
class RowHasher {
 public:
  explicit RowHasher(const std::vector<Column>& columns);

  void read(const RowView& row);
  [[nodiscard]] std::uint64_t hash() const { return hash_; }
  // The hash of the key, or of the whole row if there is no key.
  [[nodiscard]] std::uint64_t id() const { return key_.empty() ? hash_ : id_of(key_); }
  [[nodiscard]] const Key& key() const { return key_; }
  // A JSON array of the key's values. Without a key, it has the beginnings of the first values.
  [[nodiscard]] std::string label() const;

  [[nodiscard]] static std::uint64_t id_of(const Key& key);

 private:
  const std::vector<Column>& columns_;
  std::vector<std::optional<std::string>> values_;
  Key key_;
  std::string encoded_;
  std::uint64_t hash_ = 0;
};

// A JSON array of strings.
[[nodiscard]] std::string key_json(const Key& key);

}  // namespace sluice::compare
