// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include <sluice/change/table.hpp>
#include <sluice/context.hpp>
#include <sluice/json_document.hpp>

namespace sluice::documents {

// Decides on a record without a key, in a mode that replaces documents by key. One thread at a time.
class KeylessRows {
 public:
  // `hint` names the settings that give the rows a key.
  KeylessRows(const Context& context, const char* code, const char* hint) : context_(context), code_(code), hint_(hint) {}

  // Returns true if the row's description shows that it has no key. The sink then appends it, and a condition says so.
  // `table` may be null, and `row` missing.
  [[nodiscard]] bool admit(const TableSchema* table, JsonValue row, const std::string& target);

 private:
  const Context& context_;
  const char* code_;
  const char* hint_;
  std::set<std::string> reported_;
};

}  // namespace sluice::documents
