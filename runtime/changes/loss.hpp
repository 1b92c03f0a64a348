// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace sluice::changes {

// A table whose copy lacks a change, because a transform failed on it.
struct Loss {
  std::string table{};  // with its schema
  std::string source{};
  std::string origin{};
  std::int64_t version = 0;     // of the snapshot that the lost event followed
  bool needs_truncate = false;  // a snapshot without a truncate event leaves the removed rows in the copy
  bool is_lasting = false;      // no snapshot is expected to end it, so `failure.acknowledge_gaps_before` does
  bool is_outbox = false;

  // The subject of its condition. Only a loss that ends when its table is dropped starts with the source's key and a space.
  [[nodiscard]] std::string name() const;
  // Tells the operator of `connector` how to repair the copy.
  [[nodiscard]] std::string hint(std::string_view connector, bool has_transforms) const;
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static Loss decode(std::string_view text);
  // Reads the list that release 0.2 stored. Each loss comes with the time at which it was found, in microseconds.
  [[nodiscard]] static std::vector<std::pair<Loss, std::int64_t>> decode_released(std::string_view text);
};

}  // namespace sluice::changes
