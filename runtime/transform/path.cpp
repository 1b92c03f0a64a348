// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/path.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "codec/value/json.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/transform/fields/field_walk.hpp"
#include "runtime/transform/fields/field_watch.hpp"
#include "runtime/transform/unchanged.hpp"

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

// Follows the segments exactly. A path into an unchanged TOAST value ends at its placeholder.
Value* descend(Value* value, Path::Segments segments) {
  for (const Path::Segment& segment : segments) {
    if (is_unchanged(*value)) break;
    if (segment.type == SegmentType::kName) {
      value = value->find(segment.name);
    } else {
      value = segment.type == SegmentType::kIndex && segment.index < value->items().size() ? &value->items()[segment.index] : nullptr;
    }
    if (value == nullptr) break;
  }
  return value;
}

Result<void> create_field(Value& at, Path::Segments segments, Value value, Arena& arena) {
  if (segments.empty()) {
    at = value;
    return {};
  }
  if (is_unchanged(at)) return fail(Errc::kDecode, std::string(kUnchangedHint));
  SLUICE_TRY(auto document, parse_embedded(at, arena));
  if (document) {
    SLUICE_CHECK(create_field(*document, segments, value, arena));
    return store_embedded(*document, at, arena);
  }
  const Path::Segment& segment = segments.front();
  if (Value* const child = descend(&at, segments.first(1))) return create_field(*child, segments.subspan(1), value, arena);
  if (segment.type != SegmentType::kName) return fail(Errc::kDecode, fmt::format("there is no item {}", segment.index));
  if (at.is(Kind::kNull)) at = Value::object();
  if (!at.is(Kind::kObject))
    return fail(Errc::kDecode, fmt::format("the parent of '{}' is {}, not an object", segment.name, describe(at.kind())));
  at.append(arena, segment.name, {});
  return create_field(at.fields().back().value, segments.subspan(1), value, arena);
}

Error path_error(std::string_view action, std::string_view path, const Error& error) {
  return {error.is(Errc::kLimit) ? Errc::kLimit : Errc::kDecode, fmt::format("{} '{}': {}", action, path, error.message())};
}

Error name_taken(const Path& from, const Path& to) {
  return {Errc::kDecode,
          fmt::format("cannot rename '{}': '{}' already exists; set overwrite = true to replace it", from.text(), to.text())};
}

}  // namespace

Path::Path(std::string_view text, Options& options, std::string_view key, Matches matches)
    : text_(text), matches_(matches), watch_(options.watches().emplace_back(std::make_shared<FieldWatch>(text_))) {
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
  if (starts_at("headers") && segments_.size() > 2)
    flat_header_ = {segments_.front(), {.name = dotted_name(std::span(segments_).subspan(1))}};
  if (matches == Matches::kOne && std::ranges::count(segments_, SegmentType::kEvery, &Segment::type) > 0) {
    options.reject(key, fmt::format("'{}' must name one field here, so it cannot contain [*]", text));
  }
}

std::vector<Path> Path::list(Options& options, Matches matches) {
  std::vector<Path> paths;
  for (const auto text : options.texts("fields")) paths.emplace_back(text, options, "fields", matches);
  if (paths.empty()) options.reject("fields", "\"fields\" must list at least one field");
  return paths;
}

bool Path::starts_at(std::string_view metadata) const {
  return !in_payload() && !segments_.empty() && segments_.front().name == metadata;
}

Value& Path::root(Event& event, Arena& arena) const {
  return in_payload() ? event.value : event.metadata(arena);
}

Result<void> Path::check_root(Event& event, Arena& arena) const {
  const bool in_key = starts_at("key") && segments_.size() > 1;
  if (!in_key && (event.tombstone || !in_payload() || is_payload())) return {};
  const Value* const value = in_key ? event.metadata(arena).find("key") : &event.value;
  if (value == nullptr || value->is_container() || (in_key && value->is(Kind::kNull))) return {};
  std::string hint = in_key ? "a key with fields is JSON" : "parse it first or set input_format";
  if (in_key || value->text().starts_with('{')) {
    const auto json = parse_json(value->text(), arena);
    if (in_key && json && json->is_container() && value->is(Kind::kString)) return {};
    if (!json && value->text().starts_with('{')) hint = json.error().message();
  }
  return fail(Errc::kDecode,
              fmt::format("the {} is {}, so it has no field '{}'; {}", in_key ? "key" : "payload", describe(value->kind()), text_, hint));
}

Result<void> Path::check_payload(Event& event, Arena& arena) const {
  SLUICE_CHECK(check_root(event, arena));
  if (matches_ != Matches::kOne || skips(event) || descend(&root(event, arena), segments_) != nullptr) return {};
  bool in_array = false;
  const auto note = [&](FieldMatch& match) -> Result<void> {
    in_array = in_array || match.in_array;
    return {};
  };
  if (const auto walked = read_fields(root(event, arena), segments_, arena, note); !walked)
    return fail(path_error("field", text_, walked.error()));
  if (!in_array) return {};
  return fail(Errc::kDecode, fmt::format("'{}' passes through an array but must name one field; add an index, or split the array", text_));
}

void Path::note(const WalkResult& walked, Event& event, Arena& arena) const {
  if (walked.matches > 0) {
    watch_->found();
  } else if (!walked.inconclusive || !in_payload()) {
    watch_->missed(root(event, arena), segments_, arena);
  }
}

WalkResult Path::locate(Event& event, Arena& arena, const Value*& found) const {
  Value& start = root(event, arena);
  found = descend(&start, segments_);
  if (found != nullptr) return {.matches = 1};
  if (!start.is_container()) return {.inconclusive = true};
  const auto keep_first = [&](FieldMatch& match) -> Result<void> {
    if (found == nullptr && !match.in_array) found = std::construct_at(static_cast<Value*>(arena.allocate(sizeof(Value))), match.value);
    return {};
  };
  return read_fields(start, segments_, arena, keep_first).value_or(WalkResult{.inconclusive = true});
}

const Value* Path::peek(Event& event, Arena& arena) const {
  const Value* found = nullptr;
  if (!skips(event)) locate(event, arena, found);
  return found;
}

const Value* Path::find(Event& event, Arena& arena) const {
  const Value* found = nullptr;
  if (!skips(event)) note(locate(event, arena, found), event, arena);
  return found;
}

Result<const Value*> Path::lookup(Event& event, Arena& arena) const {
  const Value* const found = find(event, arena);
  if (found == nullptr) SLUICE_CHECK(check_payload(event, arena));
  return found;
}

Result<Value> Path::require(Event& event, Arena& arena) const {
  if (const Value* const value = peek(event, arena)) return *value;
  SLUICE_CHECK(check_payload(event, arena));
  return fail(Errc::kDecode,
              fmt::format("the {} has no field '{}'; use `when` to skip such records", event.tombstone ? "tombstone" : "record", text_));
}

Result<void> Path::read(Event& event, Arena& arena, const Visitor& visit) const {
  if (skips(event) || (in_payload() && !is_payload() && !event.value.is_container())) return {};
  SLUICE_CHECK(check_root(event, arena));
  const auto walked = read_fields(root(event, arena), segments_, arena, [&](FieldMatch& match) { return visit(match.value); }, matches_);
  if (!walked) return fail(path_error("field", text_, walked.error()));
  note(*walked, event, arena);
  return {};
}

void Path::observe(Event& event, Arena& arena) const {
  if (!watch_->was_found()) std::ignore = read(event, arena, [](Value&) { return Result<void>(); });
}

void Path::allow_missing() const {
  watch_->allow_missing();
}

Result<void> Path::edit(Event& event, Arena& arena, const MatchVisitor& visit) const {
  if (skips(event)) return {};
  SLUICE_CHECK(check_root(event, arena));
  event.modified = event.modified || in_payload();
  const auto walked = edit_fields(root(event, arena), segments_, arena, visit, matches_);
  if (!walked) return fail(path_error("field", text_, walked.error()));
  note(*walked, event, arena);
  const Value* const headers = starts_at("key") ? event.metadata(arena).find("headers") : nullptr;
  if (headers == nullptr) return {};
  // The events of a key change carry the other key in a header, which must still match the edited keys.
  for (Field& header : headers->fields()) {
    if (!changes::is_other_key_header(header.name)) continue;
    Value holder = Value::object();
    holder.append(arena, "key", header.value);
    if (const auto edited = edit_fields(holder, segments_, arena, visit, matches_); !edited)
      return fail(path_error("field", text_, edited.error()));
    header.value = holder.fields().empty() ? Value() : holder.fields()[0].value;
  }
  return {};
}

Result<void> Path::set(Event& event, Arena& arena, Value value) const {
  if (skips(event) || descend(&root(event, arena), segments_) != nullptr || segments_.size() < 2) return create(event, arena, value);
  SLUICE_CHECK(check_root(event, arena));
  bool replaced = false;
  const auto replace_first = [&](FieldMatch& match) -> Result<void> {
    if (!match.in_array && !std::exchange(replaced, true)) match.value = value;
    return {};
  };
  event.modified = event.modified || in_payload();
  if (const auto walked = edit_fields(root(event, arena), segments_, arena, replace_first); !walked)
    return fail(path_error("cannot set", text_, walked.error()));
  if (!replaced) return create(event, arena, value);
  watch_->found();
  return {};
}

Result<void> Path::create(Event& event, Arena& arena, Value value) const {
  if (skips(event)) return {};
  SLUICE_CHECK(check_root(event, arena));
  event.modified = event.modified || in_payload();
  watch_->found();
  Value& start = root(event, arena);
  Segments route = segments_;
  if (!flat_header_.empty() && descend(&start, segments_) == nullptr) route = flat_header_;
  if (const auto created = create_field(start, route, value, arena); !created)
    return fail(path_error("cannot set", text_, created.error()));
  return {};
}

Result<void> Path::update(Event& event, Arena& arena, const Visitor& visit) const {
  return edit(event, arena, [&](FieldMatch& match) { return is_unchanged(match.value) ? Result<void>() : visit(match.value); });
}

Result<void> Path::convert_to(const Path& target, Event& event, Arena& arena, const Visitor& convert) const {
  const auto unless_null = [&](Value& value) { return value.is(Kind::kNull) ? Result<void>() : convert(value); };
  if (target.text_ == text_) return update(event, arena, unless_null);
  SLUICE_TRY(const Value* const found, lookup(event, arena));
  if (found == nullptr || found->is(Kind::kNull)) return {};
  Value value = found->clone(arena);
  if (const auto converted = is_unchanged(value) ? Result<void>() : convert(value); !converted)
    return fail(path_error("field", text_, converted.error()));
  if (value.is(Kind::kNull) && target.starts_at("timestamp")) return {};
  return target.set(event, arena, value);
}

Result<void> Path::erase(Event& event, Arena& arena) const {
  return edit(event, arena, [](FieldMatch& match) -> Result<void> {
    match.remove = true;
    if (match.parent == nullptr) match.value = Value::object();
    return {};
  });
}

// Removes only the field that find() gives, although the path may also match a dotted name.
Result<void> Path::erase_found(Event& event, Arena& arena) const {
  const Value* const exact = descend(&event.value, segments_);
  bool removed = false;
  return edit(event, arena, [&](FieldMatch& match) -> Result<void> {
    match.remove = !removed && (exact != nullptr ? &match.value == exact : !match.in_array);
    removed = removed || match.remove;
    return {};
  });
}

bool Path::is_sibling_of(const Path& other) const {
  const auto named = [](const Path& path) {
    const bool has_parent = path.in_payload() ? !path.is_payload() : path.starts_at("key") && path.segments_.size() > 1;
    return has_parent && path.segments_.back().type == SegmentType::kName;
  };
  const auto parent = [](const Path& path) { return path.segments().first(path.segments_.size() - 1); };
  return named(*this) && named(other) && in_payload() == other.in_payload() && std::ranges::equal(parent(*this), parent(other));
}

Result<void> Path::rename_in_place(const Path& target, Event& event, Arena& arena, bool overwrite) const {
  bool taken = false;
  SLUICE_CHECK(edit(event, arena, [&](FieldMatch& match) -> Result<void> {
    // A dotted name keeps its prefix.
    const std::string_view prefix = match.field->name.substr(0, match.field->name.size() - segments_.back().name.size());
    const std::string_view name = arena.copy(std::string(prefix) + target.segments_.back().name);
    Value* const existing = match.parent->find(name);
    if (existing == nullptr || existing == &match.value) {
      match.field->name = name;
    } else {
      *existing = match.value;
      match.remove = true;
      taken = true;
    }
    return {};
  }));
  if (taken && !overwrite) return fail(name_taken(*this, target));
  return {};
}

Result<void> Path::move_to(const Path& target, Event& event, Arena& arena, bool overwrite) const {
  if (is_sibling_of(target)) return rename_in_place(target, event, arena, overwrite);
  SLUICE_CHECK(check_payload(event, arena));
  const Value* const found = find(event, arena);
  if (found == nullptr || target.skips(event)) return {};
  const Value value = *found;
  const bool guarded = !overwrite && target.in_payload() && !target.is_payload() && !is_payload();
  // "a.b" may move to a.b, although that path also finds the dotted name.
  if (guarded && dotted_name(segments_) != dotted_name(target.segments_) && target.peek(event, arena) != nullptr)
    return fail(name_taken(*this, target));
  SLUICE_CHECK(in_payload() && !is_payload() ? erase_found(event, arena) : erase(event, arena));
  if (guarded && target.peek(event, arena) != nullptr) return fail(name_taken(*this, target));
  return target.set(event, arena, value);
}

std::string dotted_name(Path::Segments segments) {
  std::string name;
  for (const Path::Segment& segment : segments) {
    if (segment.type == SegmentType::kName) {
      name.append(name.empty() ? "" : ".").append(segment.name);
    } else {
      name += segment.type == SegmentType::kEvery ? "[*]" : fmt::format("[{}]", segment.index);
    }
  }
  return name;
}

}  // namespace sluice::transform
