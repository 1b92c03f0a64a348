// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "codec/value/value.hpp"

namespace sluice::transform {

// Keeps a record's `_sluice_original_NAME` fields from carrying a value past the steps that hide NAME. They are null while the steps run.
// It looks at the payload's own fields, and at the rows of a change event.
class Originals {
 public:
  enum class Mode : std::uint8_t {
    kFold,  // the steps see each original in its column
    kHide,  // for steps that need the column's type, and that name every field that they edit
  };

  // Call it before the first step. Returns whether it has changed the payload. `steps` is their configuration.
  bool take(Value& payload, Mode mode, const Value& steps, Arena& arena);
  // Undoes take() for each column that the steps have left alone.
  void restore(Value& payload) const;

 private:
  struct Taken {
    Field column;
    Field original;
    Value shown;
    std::size_t place;  // of its row: the payload, `before` or `after`
    bool may_move;      // its row may become the payload
  };

  std::vector<Taken> taken_;
};

// Whether the name is a word in any value of the settings.
[[nodiscard]] bool settings_mention(const Value& settings, std::string_view name);
// Numbers must have the same text, and fields the same order.
[[nodiscard]] bool is_same_content(const Value& a, const Value& b);

}  // namespace sluice::transform
