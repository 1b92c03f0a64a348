// SPDX-License-Identifier: Apache-2.0
// Each member of a JSON column has the type of its first value. What fits therefore depends on the index, which a Storage cannot express.
// So these functions work on decoded values, just before they enter the index and just after they leave it.
//
// A member is a double, boolean, string or object. Dots in its name form a path, and dynamic templates do not apply. An integer above 2^53
// does not fit, nor does a member that is nested more than 18 levels deep, or whose name is repeated, has more than 255 bytes, or has
// nothing before or after a dot. A new member does not fit once its column has a quarter of index.mapping.total_fields.limit (250 members),
// or the index has three quarters (750).
//
// The members of a flat_object or flattened field are compared as text, up to 32,000 bytes of path and value.
#pragma once

#include <span>
#include <string>

#include <sluice/values/misfit_report.hpp>

#include "field_types.hpp"
#include "typed_indexes.hpp"

namespace sluice::elasticsearch_sink {

// Maps the new members of a column's value, and appends the value without those that do not fit. In a column that has keywords
// already, a new string is a keyword too.
[[nodiscard]] values::Fit fit_members(TypedIndexes& typed, const std::string& index, const std::string& column, JsonValue value,
                                      StringMembers strings, std::string& out);

// Does that for the documents of a mirror. Its engine sees only whole values.
class JsonMembers {
 public:
  // `maps_text` applies only to the documents of a collection.
  JsonMembers(TypedIndexes& typed, const Context& context, bool maps_text) : typed_(typed), maps_text_(maps_text), misfits_(context) {}

  // Adds the originals, and reports them for `table`.
  void fit(const std::string& index, const std::string& table, std::span<const TableColumn> columns, std::string& source);
  // Undoes `fit`, except for a value that contradicts its original.
  void restore(const std::string& index, std::span<const TableColumn> columns, std::string& source);

 private:
  TypedIndexes& typed_;
  const bool maps_text_;
  values::MisfitReport misfits_;
  JsonDocument document_;
};

}  // namespace sluice::elasticsearch_sink
