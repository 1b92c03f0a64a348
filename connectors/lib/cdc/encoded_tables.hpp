// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace sluice::cdc {

// Caches the list of tables in a source's state. The state is encoded for every batch, and the list rarely changes. Copies share the text.
class EncodedTables {
 public:
  // Call it whenever a table changes.
  void reset() { list_.reset(); }

  // Returns `head`, the tables separated by commas, and `tail`. `tables` maps keys to pointers to entries that have a member `encoded`.
  template <typename Tables>
  [[nodiscard]] std::string between(std::string_view head, const Tables& tables, std::string_view tail) const {
    if (!list_) {
      std::string list;
      for (const auto& [key, table] : tables) list.append(list.empty() ? "" : ",").append(table->encoded);
      list_ = std::make_shared<const std::string>(std::move(list));
    }
    std::string state;
    state.reserve(head.size() + list_->size() + tail.size());
    state.append(head).append(*list_).append(tail);
    return state;
  }

 private:
  mutable std::shared_ptr<const std::string> list_;
};

}  // namespace sluice::cdc
