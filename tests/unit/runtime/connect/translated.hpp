// SPDX-License-Identifier: Apache-2.0
// Translates a Connect configuration and looks into the result.
#pragma once

#include <boost/json.hpp>

#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {

struct Translated : Translation {
  // `changes` replaces keys of `config`. The name defaults to "job".
  explicit Translated(const Properties& config, Properties changes = {}, const Properties& worker = {}) {
    changes.insert(config.begin(), config.end());
    changes.try_emplace("name", "job");
    Translation::operator=(translate(changes, worker));
  }

  // The definition's value at a JSON pointer: a string as it is, anything else as JSON, and "absent" if there is none.
  [[nodiscard]] std::string at(std::string_view pointer) const {
    if (!accepted()) return "refused: " + refusals();
    const boost::json::value root = definition;
    boost::system::error_code error;
    const boost::json::value* found = root.find_pointer(pointer, error);
    if (found == nullptr) return "absent";
    return found->is_string() ? std::string(found->get_string()) : boost::json::serialize(*found);
  }

  // "mapped", "harmless", "unknown", "refused" or "absent".
  [[nodiscard]] std::string_view use(std::string_view name_of_key) const {
    for (const KeyResult& result : keys) {
      if (result.key == name_of_key) return to_string(result.use);
    }
    return "absent";
  }
};

}  // namespace sluice::connect
