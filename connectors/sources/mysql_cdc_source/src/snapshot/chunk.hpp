// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "tables/layout.hpp"

namespace sluice::mysql_cdc {

// Rows of a snapshot that wait for the stream. The changes that arrive meanwhile keep them up to date, whether or not the read saw them.
class Chunk {
 public:
  // With `grows`, a changed row is added if the chunk does not have it.
  explicit Chunk(bool grows = false) : grows_(grows) {}

  void add(const Row& row);
  void apply(const Layout& layout, const cdc::Tuple* before, const cdc::Tuple* after);
  [[nodiscard]] bool has(const Layout& layout, const Key& key);

  // A deleted row is absent.
  [[nodiscard]] const std::vector<std::optional<Row>>& rows() const { return rows_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  [[nodiscard]] std::optional<Row>* find(const Layout& layout, const Key& key);

  bool grows_;
  std::vector<std::optional<Row>> rows_;
  std::size_t bytes_ = 0;
  std::map<Key, std::size_t> index_;  // of the first indexed_ rows
  std::size_t indexed_ = 0;
};

}  // namespace sluice::mysql_cdc
