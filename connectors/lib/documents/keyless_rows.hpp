// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include <sluice/change/table.hpp>
#include <sluice/context.hpp>

namespace sluice::documents {

// Decides on a record without a key, in a mode that replaces documents by key. One thread at a time.
class KeylessRows {
 public:
  // `hint` names the settings that give the rows a key. With `is_strict`, only the rows of a source table may lack one.
  KeylessRows(const Context& context, const char* code, const char* hint, bool is_strict)
      : context_(context), code_(code), hint_(hint), is_strict_(is_strict) {}

  // Returns true if the row's description shows that it has no key. The sink then appends it, and a condition says so.
  // `table` may be null.
  [[nodiscard]] bool admit(const TableSchema* table, const std::string& target);

 private:
  const Context& context_;
  const char* code_;
  const char* hint_;
  bool is_strict_;
  std::set<std::string> reported_;
};

}  // namespace sluice::documents
