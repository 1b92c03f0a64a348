// SPDX-License-Identifier: Apache-2.0
// What a JsonValue refers to. The header is not installed.
#pragma once

#include <vector>

#include <sluice/json_document.hpp>

namespace sluice {

// Values in document order. Keys and texts point into their owner's buffers.
struct detail::JsonTree {
  struct Node {
    std::string_view key;
    std::string_view text;
    std::size_t next : 56;  // index of the first node after this value and its children
    JsonKind kind : 8;
  };
  std::vector<Node> nodes;
};

}  // namespace sluice
