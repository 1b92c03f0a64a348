// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/python/marked_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <random>
#include <sluice/base64.hpp>

#include "runtime/transform/event.hpp"
#include "runtime/transform/json.hpp"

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

}  // namespace

MarkedJson::MarkedJson() {
  std::random_device random;
  mark_ = fmt::format("~{:08x}{:08x}{:08x}", random(), random(), random());
}

Result<void> MarkedJson::write_line(const Value& value, Arena& arena, std::string& out) const {
  Value marked = value;
  if (contains_python_mark(value)) {
    marked = value.clone(arena);
    add_marks(marked, arena);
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

void MarkedJson::add_marks(Value& value, Arena& arena) const {
  for (Value& item : value.items()) add_marks(item, arena);
  for (Field& field : value.fields()) add_marks(field.value, arena);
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
