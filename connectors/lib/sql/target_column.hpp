// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include <sluice/mirror/row_change.hpp>
#include <sluice/values/storage.hpp>

// A column of a target table.
struct sluice::mirror::TargetColumn {
  std::string name;
  std::string quoted;
  std::string type = {};             // as the server formats it; only for dialects that cast values
  TypeKind kind = TypeKind::kOther;  // only as exact as the dialect needs it to write a value
  bool generated = false;
  bool identity_always = false;
  std::string base_type = {};       // like `type`, but that of a domain's values; in MySQL, the type without its arguments
  bool is_key = false;              // in the primary key
  std::optional<Type> chosen = {};  // the type in its comment; see column_widening.hpp
  // For text and bytes, `precision` limits the characters, and `min` and `max` the bytes.
  values::Storage storage = {};
  bool is_padded = false;                   // trailing spaces have no meaning
  bool is_approximate = false;              // a float, or a time with all the digits that the server has
  const TargetColumn* originals = nullptr;  // the column for its values that do not fit
};

namespace sluice::sql {

using Column = mirror::TargetColumn;
using mirror::Field, mirror::RowChange, mirror::split_key_change;

}  // namespace sluice::sql
