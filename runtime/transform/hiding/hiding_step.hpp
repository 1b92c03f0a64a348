// SPDX-License-Identifier: Apache-2.0
// What the settings of a chain say about a step that hides or removes fields.
#pragma once

#include "runtime/transform/path.hpp"

namespace sluice::transform {

using FieldRoute = std::vector<Path::Segment>;

struct HidingStep {
  enum class Kind : std::uint8_t { kMask, kHash, kDelete };

  struct Field {
    FieldRoute route{};
    std::vector<FieldRoute> former{};  // the routes that it had before earlier steps renamed it
    bool is_added = false;             // an earlier step has written it
    std::size_t index = 0;             // in the setting `fields`
  };
  // The input of an earlier parser that has written its result elsewhere.
  struct Line {
    FieldRoute text{};
    FieldRoute result{};
  };

  Kind kind = Kind::kMask;
  std::string_view pattern{};
  std::vector<Field> fields{};           // of the payload
  std::vector<FieldRoute> key_fields{};  // without `$key`
  std::vector<Line> lines{};
  bool key_is_replaced_earlier = false;
  bool key_is_replaced_later = false;
  bool key_is_read_later = false;

  // Empty unless steps[index] is a `mask`, `hash` or `delete_fields`. It skips invalid settings. The result points into `steps`.
  [[nodiscard]] static std::optional<HidingStep> read(std::span<const Value> steps, std::size_t index);
};

// Removing an item shifts the later ones. Paths are therefore removed by falling rank: items last, the deepest first, and from the end.
[[nodiscard]] std::pair<std::size_t, std::size_t> removal_rank(Path::Segments route);
[[nodiscard]] FieldRoute route_of(std::initializer_list<std::string_view> names, Path::Segments rest = {});
// Whether `route` starts with these names.
[[nodiscard]] bool starts_with_names(Path::Segments route, std::initializer_list<std::string_view> names);
// Whether `outer` matches `inner` or one of its parents.
[[nodiscard]] bool covers(Path::Segments outer, Path::Segments inner);

}  // namespace sluice::transform
