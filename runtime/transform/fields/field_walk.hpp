// SPDX-License-Identifier: Apache-2.0
// Finds all matches of a path's segments: in nested objects, under dotted names, in the items of arrays, and inside JSON text.
#pragma once

#include "runtime/transform/path.hpp"

namespace sluice::transform {

struct FieldMatch {
  Value& value;
  Value* parent = nullptr;  // null if the path has no segments
  Field* field = nullptr;   // null unless the parent is an object
  bool in_array = false;    // a name was applied to the items of an array
  bool remove = false;      // an editing visitor sets this to remove the match from its parent
};

struct WalkResult {
  std::size_t matches = 0;
  bool inconclusive = false;  // the walk met null, an empty array or an unchanged TOAST value, where other records may have the field
};

// A path into an unchanged TOAST value matches its placeholder.
[[nodiscard]] Result<WalkResult> read_fields(Value& root, Path::Segments segments, Arena& arena, const MatchVisitor& visit,
                                             Path::Matches matches = Path::Matches::kMany);
// A path into an unchanged TOAST value matches nothing. JSON text that has a match is written again.
[[nodiscard]] Result<WalkResult> edit_fields(Value& root, Path::Segments segments, Arena& arena, const MatchVisitor& visit,
                                             Path::Matches matches = Path::Matches::kMany);

// The object or array that a string holds as JSON text; empty for any other value. Fails for a malformed object.
[[nodiscard]] Result<std::optional<Value>> parse_embedded(const Value& value, Arena& arena);
// Replaces `holder` with the JSON text of `document`.
[[nodiscard]] Result<void> store_embedded(const Value& document, Value& holder, Arena& arena);

}  // namespace sluice::transform
