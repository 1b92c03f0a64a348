// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/python/marked_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <random>
#include <sluice/base64.hpp>

#include "codec/value/json.hpp"
#include "runtime/transform/event.hpp"
#include "runtime/transform/unchanged.hpp"

namespace sluice::transform {
namespace {

// Python refuses to read an int of more than 4300 digits, and has no int for -0.
constexpr std::size_t kPythonIntDigitsMax = 4000;

bool needs_python_mark(const Value& value) {
  return value.is(Kind::kBytes) || (value.is(Kind::kNumber) && (value.text() == "-0" || value.text().size() > kPythonIntDigitsMax));
}

bool contains_python_mark(const Value& value) {
  return needs_python_mark(value) || std::ranges::any_of(value.items(), contains_python_mark) ||
         std::ranges::any_of(value.fields(), contains_python_mark, &Field::value);
}

bool contains_unchanged(const Value& value) {
  return is_unchanged(value) || std::ranges::any_of(value.items(), contains_unchanged) ||
         std::ranges::any_of(value.fields(), contains_unchanged, &Field::value);
}

}  // namespace

MarkedJson::MarkedJson() {
  std::random_device random;
  mark_ = fmt::format("~{:08x}{:08x}{:08x}", random(), random(), random());
}

Result<void> MarkedJson::write_line(const Value& value, Arena& arena, std::string& out, bool wrap_unchanged) const {
  Value marked = value;
  if (contains_python_mark(value) || (wrap_unchanged && contains_unchanged(value))) {
    marked = value.clone(arena);
    add_marks(marked, arena, wrap_unchanged);
    SLUICE_CHECK(check_memory(arena));
  }
  SLUICE_CHECK(write_json(marked, out));
  out += '\n';
  return {};
}

Result<Value> MarkedJson::read(std::string_view line, Arena& arena) const {
  SLUICE_TRY(Value value, parse_json(line, arena));
  if (line.contains(mark_)) SLUICE_CHECK(remove_marks(value, arena));
  return value;
}

void MarkedJson::add_marks(Value& value, Arena& arena, bool wrap_unchanged) const {
  if (wrap_unchanged && is_unchanged(value)) {
    add_marks(value, arena, /*wrap_unchanged=*/false);
    Value wrapper = Value::object();
    wrapper.append(arena, mark_, value);
    value = wrapper;
    return;
  }
  for (Value& item : value.items()) add_marks(item, arena, wrap_unchanged);
  for (Field& field : value.fields()) add_marks(field.value, arena, wrap_unchanged);
  if (!needs_python_mark(value) || arena.over_limit()) return;
  const std::string text = value.is(Kind::kBytes) ? 'b' + base64_encode(value.text()) : 'n' + std::string(value.text());
  value = Value::string(arena.copy(mark_ + text));
}

Result<void> MarkedJson::remove_marks(Value& value, Arena& arena) const {
  for (Value& item : value.items()) SLUICE_CHECK(remove_marks(item, arena));
  for (Field& field : value.fields()) SLUICE_CHECK(remove_marks(field.value, arena));
  if (!value.is(Kind::kString) || !value.text().starts_with(mark_)) return {};
  const std::string_view text = value.text().substr(mark_.size());
  if (text.starts_with('n') && is_json_number(text.substr(1))) {
    value = Value::number(text.substr(1));
    return {};
  }
  const auto bytes = text.starts_with('b') ? base64_decode(text.substr(1)) : std::nullopt;
  if (!bytes) return fail(Errc::kDecode, "the Python process sent a malformed value");
  value = Value::bytes(arena.copy(*bytes));
  return {};
}

}  // namespace sluice::transform
