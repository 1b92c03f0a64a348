// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/path.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "runtime/base/parse_number.hpp"
#include "runtime/transform/json.hpp"

namespace sluice::transform {
namespace {

using SegmentType = Path::Segment::Type;

std::optional<Path::Segment> take_segment(std::string_view& rest) {
  if (rest.starts_with('[') || rest.starts_with('"')) {
    const bool quoted = rest.starts_with('"');
    const std::size_t close = rest.find(quoted ? '"' : ']', 1);
    if (close == std::string_view::npos) return std::nullopt;
    const std::string_view inside = rest.substr(1, close - 1);
    rest.remove_prefix(close + 1);
    if (quoted) return Path::Segment{.name = std::string(inside)};
    if (inside == "*" || inside.empty()) return Path::Segment{.type = SegmentType::kEvery};
    const auto index = parse_number<std::size_t>(inside);
    if (!index) return std::nullopt;
    return Path::Segment{.type = SegmentType::kIndex, .index = *index};
  }
  const std::string_view name = rest.substr(0, rest.find_first_of(".[]*"));
  if (name.empty()) return std::nullopt;
  rest.remove_prefix(name.size());
  return Path::Segment{.name = std::string(name)};
}

std::optional<std::vector<Path::Segment>> parse_segments(std::string_view rest) {
  std::vector<Path::Segment> segments;
  if (rest == ".") return segments;
  if (rest.starts_with('.') || rest.starts_with('$')) rest.remove_prefix(1);
  while (auto segment = take_segment(rest)) {
    segments.push_back(std::move(*segment));
    if (rest.empty()) return segments;
    if (segments.size() == kDepthMax || (rest.front() != '.' && rest.front() != '[')) break;
    if (rest.front() == '.') rest.remove_prefix(1);
  }
  return std::nullopt;
}

Value* descend(Value* value, Path::Segments segments) {
  for (const Path::Segment& segment : segments) {
    if (segment.type == SegmentType::kName) {
      value = value->find(segment.name);
    } else {
      value = segment.index < value->items().size() ? &value->items()[segment.index] : nullptr;
    }
    if (value == nullptr) break;
  }
  return value;
}

Result<void> visit_matches(Value& value, Path::Segments segments, const Path::Visitor& visit) {
  if (segments.empty()) return visit(value);
  const Path::Segment& segment = segments.front();
  if (segment.type == SegmentType::kIndex) {
    Value* const item = descend(&value, segments.first(1));
    return item == nullptr ? Result<void>() : visit_matches(*item, segments.subspan(1), visit);
  }
  const bool every = segment.type == SegmentType::kEvery;
  for (Field& field : value.fields()) {
    if (every || field.name == segment.name) SLUICE_CHECK(visit_matches(field.value, segments.subspan(1), visit));
  }
  for (Value& item : value.items()) SLUICE_CHECK(visit_matches(item, segments.subspan(every ? 1 : 0), visit));
  return {};
}

void erase_children(Value& parent, const Path::Segment& segment) {
  if (!parent.is_container()) return;
  if (segment.type == SegmentType::kEvery) {
    parent.truncate(0);
  } else if (segment.type == SegmentType::kIndex) {
    if (segment.index < parent.items().size()) parent.erase(segment.index);
  } else {
    for (Value& item : parent.items()) erase_children(item, segment);
    for (std::size_t i = parent.fields().size(); i-- > 0;) {
      if (parent.fields()[i].name == segment.name) parent.erase(i);
    }
  }
}

}  // namespace

Path::Path(std::string_view text, Options& options, std::string_view key, Matches matches) : text_(text) {
  auto segments = parse_segments(text);
  if (!segments) {
    options.reject(key, fmt::format("'{}' is not a field path; write it like user.name, items[0].sku or \"dotted.name\"", text));
    return;
  }
  segments_ = std::move(*segments);
  const std::vector<std::string> roots{"$key", "$headers", "$timestamp", "$topic"};
  if (!in_payload() && std::ranges::count(roots, '$' + segments_.front().name) == 0) {
    options.reject(key, fmt::format("'{}' is not record metadata; {}", text, suggest('$' + segments_.front().name, roots)));
  }
  if (matches == Matches::kOne && std::ranges::count(segments_, SegmentType::kEvery, &Segment::type) > 0) {
    options.reject(key, fmt::format("'{}' must name one field here, so it cannot contain [*]", text));
  }
}

std::vector<Path> Path::list(Options& options) {
  std::vector<Path> paths;
  for (const auto text : options.texts("fields")) paths.emplace_back(text, options, "fields", Matches::kMany);
  if (paths.empty()) options.reject("fields", "\"fields\" must list at least one field");
  return paths;
}

Result<void> Path::check_payload(const Event& event, Arena& arena) const {
  if (event.value.is_container() || event.tombstone || !in_payload() || is_payload()) return {};
  std::string hint = "parse it first or set input_format";
  if (event.value.text().starts_with('{')) {
    if (const auto json = parse_json(event.value.text(), arena); !json) hint = json.error().message();
  }
  return fail(Errc::kDecode, fmt::format("the payload is {}, so it has no field '{}'; {}", describe(event.value.kind()), text_, hint));
}

Value& Path::writable_root(Event& event, Arena& arena) const {
  if (!in_payload()) return event.metadata(arena);
  event.modified = true;
  return event.value;
}

const Value* Path::find(Event& event, Arena& arena) const {
  return skips(event) ? nullptr : descend(in_payload() ? &event.value : &event.metadata(arena), segments_);
}

Result<Value> Path::require(Event& event, Arena& arena) const {
  if (const Value* const value = find(event, arena)) return *value;
  SLUICE_CHECK(check_payload(event, arena));
  return fail(Errc::kDecode,
              fmt::format("the {} has no field '{}'; use `when` to skip such records", event.tombstone ? "tombstone" : "record", text_));
}

Result<void> Path::set(Event& event, Arena& arena, Value value) const {
  if (skips(event)) return {};
  SLUICE_CHECK(check_payload(event, arena));
  Value* at = &writable_root(event, arena);
  for (const Segment& segment : segments_) {
    if (Value* const child = descend(at, {&segment, 1})) {
      at = child;
      continue;
    }
    if (segment.type != SegmentType::kName)
      return fail(Errc::kDecode, fmt::format("cannot set '{}': there is no item {}", text_, segment.index));
    if (at->is(Kind::kNull)) *at = Value::object();
    if (!at->is(Kind::kObject)) {
      return fail(Errc::kDecode,
                  fmt::format("cannot set '{}': the parent of '{}' is {}, not an object", text_, segment.name, describe(at->kind())));
    }
    at->append(arena, segment.name, {});
    at = &at->fields().back().value;
  }
  *at = value;
  return {};
}

Result<void> Path::update(Event& event, Arena& arena, const Visitor& visit) const {
  if (skips(event)) return {};
  SLUICE_CHECK(check_payload(event, arena));
  const auto visited = visit_matches(writable_root(event, arena), segments_, visit);
  if (visited) return {};
  return fail(visited.error().is(Errc::kLimit) ? Errc::kLimit : Errc::kDecode,
              fmt::format("field '{}': {}", text_, visited.error().message()));
}

Result<void> Path::erase(Event& event, Arena& arena) const {
  SLUICE_CHECK(check_payload(event, arena));
  Value& root = writable_root(event, arena);
  if (is_payload()) {
    root = Value::object();
    return {};
  }
  return visit_matches(root, segments().first(segments_.size() - 1), [this](Value& parent) -> Result<void> {
    erase_children(parent, segments_.back());
    return {};
  });
}

Result<void> Path::move_to(const Path& target, Event& event, Arena& arena) const {
  const Value* const found = find(event, arena);
  if (found == nullptr || target.skips(event)) return check_payload(event, arena);
  const auto named = [](const Path& path) {
    return path.in_payload() && !path.is_payload() && path.segments_.back().type == SegmentType::kName;
  };
  const auto parent = [](const Path& path) { return path.segments().first(path.segments_.size() - 1); };
  if (named(*this) && named(target) && std::ranges::equal(parent(*this), parent(target)) && target.find(event, arena) == nullptr) {
    for (Field& field : descend(&writable_root(event, arena), parent(*this))->fields()) {
      if (&field.value == found) field.name = target.segments_.back().name;
    }
    return {};
  }
  const Value value = *found;
  SLUICE_CHECK(erase(event, arena));
  return target.set(event, arena, value);
}

TextTemplate::TextTemplate(std::string_view text, Options& options, std::string_view key) {
  while (!text.empty()) {
    const bool doubled = text.starts_with("{{") || text.starts_with("}}");
    if (doubled || text.front() != '{') {
      literals_.back() += text.front();
      text.remove_prefix(doubled ? 2 : 1);
      continue;
    }
    const std::size_t close = text.find('}');
    if (close == std::string_view::npos) {
      options.reject(key, "the template has a '{' without a '}'; write '{{' for a literal brace");
      return;
    }
    paths_.emplace_back(text.substr(1, close - 1), options, key);
    literals_.emplace_back();
    text.remove_prefix(close + 1);
  }
}

Result<std::string_view> TextTemplate::render(Event& event, Arena& arena) const {
  if (paths_.empty()) return literals_.front();
  std::string out = literals_.front();
  for (std::size_t i = 0; i < paths_.size(); ++i) {
    SLUICE_TRY(const Value value, paths_[i].require(event, arena));
    if (value.is(Kind::kNull)) return fail(Errc::kDecode, fmt::format("the template needs '{}', which is null", paths_[i].text()));
    SLUICE_TRY(const auto text, to_text(value, arena));
    out.append(text).append(literals_[i + 1]);
    if (out.size() > kWorkBytesMax)
      return fail(Errc::kLimit, fmt::format("the template makes more than {} MiB of text", kWorkBytesMax >> 20));
  }
  return arena.copy(out);
}

std::string TextTemplate::sample() const {
  return fmt::format("{}", fmt::join(literals_, "x"));
}

}  // namespace sluice::transform
