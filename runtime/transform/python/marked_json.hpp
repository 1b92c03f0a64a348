// SPDX-License-Identifier: Apache-2.0
// Values as lines of JSON for the Python worker. Bytes and unusual numbers travel as strings that start with a random mark.
#pragma once

#include <string>
#include <string_view>

#include "codec/value/value.hpp"
#include "core/base/result.hpp"

namespace sluice::transform {

class MarkedJson {
 public:
  MarkedJson();

  [[nodiscard]] const std::string& mark() const { return mark_; }
  // Appends the value and a line break. With `wrap_unchanged`, each placeholder of an unchanged TOAST column becomes {MARK: placeholder}.
  [[nodiscard]] Result<void> write_line(const Value& value, Arena& arena, std::string& out, bool wrap_unchanged = false) const;
  // The result points into `line` and `arena`.
  [[nodiscard]] Result<Value> read(std::string_view line, Arena& arena) const;

 private:
  void add_marks(Value& value, Arena& arena, bool wrap_unchanged) const;
  [[nodiscard]] Result<void> remove_marks(Value& value, Arena& arena) const;

  std::string mark_;
};

}  // namespace sluice::transform
