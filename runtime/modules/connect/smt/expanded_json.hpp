// SPDX-License-Identifier: Apache-2.0
// Turns JSON text into a struct with an inferred schema, as the option table.expand.json.payload of Debezium's EventRouter does.
#pragma once

#include "runtime/modules/connect/smt/data.hpp"

namespace sluice::smt {

struct JsonExpansion {
  bool keeps_nulls = false;         // as optional bytes; otherwise such a field is left out
  bool keeps_empty_arrays = false;  // as arrays of strings; likewise

  // `name` names the struct. Returns nothing unless `text` is an object whose arrays each have one type of element.
  // Texts of the same shape get the same schema object.
  [[nodiscard]] std::optional<Datum> expand(std::string_view text, std::string_view name, Arena& arena, SchemaCache& schemas) const;
};

}  // namespace sluice::smt
