// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/steps/field_derivation.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "runtime/transform/fields/field_walk.hpp"
#include "runtime/transform/unchanged.hpp"

namespace sluice::transform {
namespace {

Path::Segments parent_segments(const Path& path) {
  return path.segments().first(path.segments().size() - 1);
}

bool ends_in_payload_name(const Path& path) {
  return path.in_payload() && !path.is_payload() && path.segments().back().type == Path::Segment::Type::kName;
}

Error derivation_error(const Path& source, const Error& error) {
  return {error.is(Errc::kLimit) ? Errc::kLimit : Errc::kDecode, fmt::format("field '{}': {}", source.text(), error.message())};
}

}  // namespace

FieldDerivation::FieldDerivation(Options& options, std::string_view target, Null null)
    : source_(options.text("field"), options, "field", options.text("field") == target ? Path::Matches::kMany : Path::Matches::kOne),
      target_(target == source_.text() ? source_ : Path(target, options, "target")),
      siblings_(target != source_.text() && ends_in_payload_name(source_) && ends_in_payload_name(target_) &&
                std::ranges::equal(parent_segments(source_), parent_segments(target_))),
      skips_null_(null == Null::kSkip) {}

Result<void> FieldDerivation::require(Event& event, Arena& arena) const {
  if (source_.peek(event, arena) != nullptr) return {};
  if (source_.in_payload() && event.value.is_container()) {
    const auto walked = read_fields(event.value, source_.segments(), arena, [](FieldMatch&) { return Result<void>(); });
    if (walked && (walked->matches > 0 || walked->inconclusive)) return {};
  }
  SLUICE_CHECK(source_.require(event, arena));
  return {};
}

Result<void> FieldDerivation::apply(Event& event, Arena& arena, const Path::Visitor& convert) const {
  if (merges()) return merge(event, arena, convert);
  const Value* const field = source_.peek(event, arena);
  // A sink does not look for the placeholder in metadata.
  if (field != nullptr && is_unchanged(*field) && !target_.in_payload()) return {};
  if (!skips(field) && field->is(Kind::kNull)) {
    source_.observe(event, arena);
    Value value;
    SLUICE_CHECK(convert(value));
    return target_.set(event, arena, value);
  }
  if (siblings_ && !event.tombstone && field == nullptr) {
    bool found = false;
    const auto walked = edit_fields(event.value, parent_segments(source_), arena,
                                    [&](FieldMatch& match) { return apply_in_items(match.value, arena, convert, found); });
    if (!walked) return fail(derivation_error(source_, walked.error()));
    if (found) {
      source_.observe(event, arena);
      event.modified = true;
      return {};
    }
  }
  return source_.convert_to(target_, event, arena, convert);
}

Result<void> FieldDerivation::apply_in_items(Value& parent, Arena& arena, const Path::Visitor& convert, bool& found) const {
  for (Value& item : parent.items()) SLUICE_CHECK(apply_in_items(item, arena, convert, found));
  const Value* const field = parent.find(source_.segments().back().name);
  found = found || field != nullptr;
  if (skips(field)) return {};
  Value value = field->clone(arena);
  if (!is_unchanged(value)) SLUICE_CHECK(convert(value));
  parent.set(arena, target_.segments().back().name, value);
  return check_memory(arena);
}

Result<void> FieldDerivation::merge(Event& event, Arena& arena, const Path::Visitor& convert) const {
  SLUICE_TRY(const Value* const field, source_.lookup(event, arena));
  if (skips(field) || event.tombstone || is_unchanged(*field)) return {};
  Value value = field->clone(arena);
  if (const auto converted = convert(value); !converted) return fail(derivation_error(source_, converted.error()));
  if (value.is(Kind::kNull)) return {};
  if (!value.is(Kind::kObject) || !event.value.is(Kind::kObject)) {
    return fail(Errc::kDecode,
                fmt::format("cannot merge {} into {}; set another target", describe(value.kind()), describe(event.value.kind())));
  }
  for (const Field& added : value.fields()) event.value.append(arena, added.name, added.value);
  event.value.merge_duplicates();
  event.modified = true;
  return {};
}

}  // namespace sluice::transform
