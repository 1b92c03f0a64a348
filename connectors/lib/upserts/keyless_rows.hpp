// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <sluice/change/table.hpp>
#include <sluice/context.hpp>

namespace sluice::upserts {

// Decides on a row without a key, in a mode that replaces rows by key. One thread at a time.
class KeylessRows {
 public:
  // `hint` names the settings that give the rows a key. With `is_strict`, only the rows of a source table may lack one.
  KeylessRows(const Context& context, const char* code, std::string hint, bool is_strict)
      : context_(context), code_(code), hint_(std::move(hint)), is_strict_(is_strict) {}

  // Returns true if the row's description shows that it has no key. The sink then appends it, and a condition says so.
  // `table` may be null.
  [[nodiscard]] bool admit(const TableSchema* table, std::string_view target);
  // Clears the condition of a target whose rows have a key now.
  void clear(std::string_view target);

 private:
  const Context& context_;
  const char* code_;
  std::string hint_;
  bool is_strict_;
  std::set<std::string, std::less<>> reported_;
};

}  // namespace sluice::upserts
