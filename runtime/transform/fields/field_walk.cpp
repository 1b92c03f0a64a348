// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/fields/field_walk.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "codec/value/json.hpp"
#include "runtime/transform/unchanged.hpp"

namespace sluice::transform {
namespace {

constexpr std::size_t kEmbeddedDepthMax = 4;

// How many leading segments spell the field name, joined by dots; 0 if they do not. With `flattened`, all segments also match a name that
// continues after them.
std::size_t segments_in_name(std::string_view name, Path::Segments segments, bool flattened) {
  if (segments.front().type == Path::Segment::Type::kEvery) return 1;
  for (std::size_t i = 0; i < segments.size() && segments[i].type == Path::Segment::Type::kName; ++i) {
    if (!same_name(name.substr(0, segments[i].name.size()), segments[i].name)) break;
    name.remove_prefix(segments[i].name.size());
    if (name.empty()) return i + 1;
    if (name.front() != '.') break;
    name.remove_prefix(1);
    const Path::Segments rest = segments.subspan(i + 1);
    if (flattened && (rest.empty() || (rest.size() == 1 && rest.front().type == Path::Segment::Type::kEvery))) return segments.size();
  }
  return 0;
}

// Whether an object with a field begins before the first bracket of `text` closes, also inside a string.
bool opens_json_object(std::string_view text) {
  std::size_t depth = 0;
  bool in_string = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '{') {
      const std::size_t next = text.find_first_not_of(" \t\r\n\\", at + 1);
      if (next != std::string_view::npos && text[next] == '"') return true;
    }
    if (c == '\\') ++at;
    if (c == '"') in_string = !in_string;
    if (in_string) continue;
    if (c == '{' || c == '[') ++depth;
    if ((c == '}' || c == ']') && --depth == 0) break;
  }
  return false;
}

class FieldWalker {
 public:
  FieldWalker(Arena& arena, const MatchVisitor& visit, bool edits, Path::Matches matches)
      : arena_(arena), visit_(visit), edits_(edits), flattened_(matches == Path::Matches::kWithFlattened) {}

  Result<WalkResult> run(Value& root, Path::Segments segments) {
    FieldMatch start{.value = root};
    SLUICE_CHECK(enter(start, segments));
    return result_;
  }

 private:
  Result<void> enter(FieldMatch& at, Path::Segments rest) {
    if (rest.empty()) {
      ++result_.matches;
      return visit_(at);
    }
    if (is_unchanged(at.value)) {
      result_.inconclusive = true;
      return edits_ ? Result<void>() : visit_(at);
    }
    if (at.value.is(Kind::kObject)) return enter_fields(at.value, rest, at.in_array);
    if (!at.value.items().empty()) return enter_items(at.value, rest, at.in_array);
    if (at.value.is(Kind::kNull) || at.value.is(Kind::kArray)) result_.inconclusive = true;
    return enter_text(at, rest);
  }

  Result<void> enter_fields(Value& object, Path::Segments rest, bool in_array) {
    // The size and the first byte rule out most fields.
    const std::string_view first = rest.front().type == Path::Segment::Type::kName ? std::string_view(rest.front().name) : "";
    const auto may_match = [size = first.size(), initial = first.empty() ? '\0' : first.front()](const Field& field) {
      return size == 0 || (field.name.size() >= size && field.name.front() == initial);
    };
    const std::span<Field> fields = object.fields();
    auto kept = static_cast<std::size_t>(std::ranges::find_if(fields, may_match) - fields.begin());
    for (Field& field : fields.subspan(kept)) {
      if (const std::size_t used = may_match(field) ? segments_in_name(field.name, rest, flattened_) : 0; used > 0) {
        FieldMatch match{.value = field.value, .parent = &object, .field = &field, .in_array = in_array};
        SLUICE_CHECK(enter(match, rest.subspan(used)));
        if (match.remove) continue;
      }
      if (edits_ && &object.fields()[kept++] != &field) object.fields()[kept - 1] = field;
    }
    if (edits_) object.truncate(kept);
    return {};
  }

  Result<void> enter_items(Value& array, Path::Segments rest, bool in_array) {
    const Path::Segment& segment = rest.front();
    const bool by_name = segment.type == Path::Segment::Type::kName;
    std::size_t kept = 0;
    std::size_t index = 0;
    for (Value& item : array.items()) {
      FieldMatch match{.value = item, .parent = &array, .in_array = in_array || by_name};
      if (segment.type != Path::Segment::Type::kIndex || segment.index == index) SLUICE_CHECK(enter(match, rest.subspan(by_name ? 0 : 1)));
      if (edits_ && !match.remove) array.items()[kept++] = item;
      ++index;
    }
    if (edits_) array.truncate(kept);
    return {};
  }

  Result<void> enter_text(FieldMatch& at, Path::Segments rest) {
    SLUICE_TRY(auto document, parse_embedded(at.value, arena_));
    if (!document) return {};
    if (++embedded_depth_ > kEmbeddedDepthMax)
      return fail(Errc::kLimit, fmt::format("JSON text is nested in strings more than {} levels deep", kEmbeddedDepthMax));
    const std::size_t before = result_.matches;
    FieldMatch inner{.value = *document, .in_array = at.in_array};
    SLUICE_CHECK(enter(inner, rest));
    --embedded_depth_;
    return edits_ && result_.matches > before ? store_embedded(*document, at.value, arena_) : Result<void>();
  }

  Arena& arena_;
  const MatchVisitor& visit_;
  bool edits_;
  bool flattened_;
  std::size_t embedded_depth_ = 0;
  WalkResult result_;
};

}  // namespace

Result<WalkResult> read_fields(Value& root, Path::Segments segments, Arena& arena, const MatchVisitor& visit, Path::Matches matches) {
  return FieldWalker(arena, visit, /*edits=*/false, matches).run(root, segments);
}

Result<WalkResult> edit_fields(Value& root, Path::Segments segments, Arena& arena, const MatchVisitor& visit, Path::Matches matches) {
  return FieldWalker(arena, visit, /*edits=*/true, matches).run(root, segments);
}

Result<std::optional<Value>> parse_embedded(const Value& value, Arena& arena) {
  constexpr std::string_view kSpace = " \t\r\n";
  const std::string_view text = value.text();
  const std::size_t start = text.find_first_not_of(kSpace);
  if (start == std::string_view::npos || (text[start] != '{' && text[start] != '[')) return std::nullopt;
  const auto document = parse_json(text, arena);
  if (document) return *document;
  // Text such as "{name} left" or "[INFO] done" is not JSON. A cut object could hide the field.
  if (document.error().is(Errc::kLimit) || opens_json_object(text.substr(start))) return fail(document.error());
  return std::nullopt;
}

Result<void> store_embedded(const Value& document, Value& holder, Arena& arena) {
  SLUICE_TRY(const auto text, to_text(document, arena));
  holder = Value::string(text);
  return {};
}

}  // namespace sluice::transform
