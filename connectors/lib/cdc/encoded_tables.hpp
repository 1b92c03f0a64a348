// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "connectors/lib/cdc/json_text.hpp"

namespace sluice::cdc {

// Caches the list of tables in a source's state. The state is encoded for every batch, and the list rarely changes. Copies share the text.
class EncodedTables {
 public:
  // Call it whenever a table changes.
  void reset() { list_.reset(); }

  // Returns the JSON of the tables. After a reset, it calls `write` with a JsonWriter.
  template <typename Write>
  [[nodiscard]] const std::string& text(const Write& write) const {
    if (!list_) list_ = std::make_shared<const std::string>(json_text(write));
    return *list_;
  }

 private:
  mutable std::shared_ptr<const std::string> list_;
};

}  // namespace sluice::cdc
