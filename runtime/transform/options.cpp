// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/options.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sluice/duration.hpp>
#include <sluice/edit_distance.hpp>
#include <sluice/size.hpp>

#include "codec/value/json.hpp"
#include "core/base/assert.hpp"

namespace sluice::transform {
namespace {

std::span<const Value> items_or_self(const Value& value) {
  return value.is(Kind::kArray) ? std::span<const Value>(value.items()) : std::span(&value, 1);
}

// Returns what is wrong with the value, as the end of a sentence that begins with the key, or an empty string.
std::string violation(const config::Schema& key, const Value& value) {
  const auto unless_in_range = [&](std::string_view what, std::optional<std::int64_t> number) {
    return number && *number >= key.minimum && *number <= key.maximum ? "" : fmt::format("must be {} from {}", what, range_text(key));
  };
  if (key.kind == KeyKind::kMap || key.kind == KeyKind::kAny) return {};
  if (key.kind == KeyKind::kInteger) return unless_in_range("an integer", value.to_int64());
  if (key.kind == KeyKind::kArray) {
    return std::ranges::all_of(items_or_self(value), [](Value item) { return item.is(Kind::kString); }) ? "" : "must be a list of strings";
  }
  if (!value.is(key.kind == KeyKind::kBool ? Kind::kBool : Kind::kString))
    return fmt::format("must be {}, not {}", expectation(key), describe(value.kind()));
  if (key.kind == KeyKind::kDuration) return unless_in_range("a duration", parse_duration(value.text()).value_or(Duration()).count());
  if (key.kind == KeyKind::kSize)
    return unless_in_range("a size", static_cast<std::int64_t>(parse_size(value.text()).value_or(Size()).bytes));
  if (key.choices.empty() || std::ranges::count(key.choices, value.text()) > 0) return {};
  return fmt::format("cannot be \"{}\"; {}", value.text(), suggest(value.text(), key.choices));
}

}  // namespace

std::string suggest(std::string_view name, const std::vector<std::string>& known) {
  const auto distance = [name](const std::string& candidate) { return edit_distance(name.substr(0, 64), candidate); };
  const auto nearest = std::ranges::min_element(known, {}, distance);
  if (nearest != known.end() && distance(*nearest) <= 2) return fmt::format("did you mean \"{}\"?", *nearest);
  return fmt::format("use one of: {}", fmt::join(known, ", "));
}

Options::Options(Value table, std::string pointer) : table_(table), pointer_(std::move(pointer)) {
  if (!table_.is(Kind::kObject)) reject({pointer_, fmt::format("expected a table, found {}", describe(table_.kind()))});
}

void Options::declare(const Keys& keys) {
  for (const config::Schema& key : keys) {
    keys_.push_back(&key);
    if (const Value* const value = table_.find(key.name)) {
      if (const std::string wrong = violation(key, *value); !wrong.empty()) reject(key.name, fmt::format("\"{}\" {}", key.name, wrong));
    } else if (key.is_required && is_leaf(key)) {  // the reader of a list or table reports a missing one like an empty one
      reject(key.name, fmt::format("the key \"{}\" is required", key.name));
    }
  }
}

const config::Schema* Options::schema_of(std::string_view key) const {
  const auto found = std::ranges::find(keys_, key, &config::Schema::name);
  return found == keys_.end() ? nullptr : *found;
}

const Value* Options::find(std::string_view key) const {
  SLUICE_ASSERT(schema_of(key) != nullptr);
  return table_.find(key);
}

Value Options::get(std::string_view key) const {
  if (const Value* const value = find(key)) return *value;
  Arena unused;  // a scalar without escapes points into its text
  return parse_json(schema_of(key)->default_toml, unused).value_or(Value());
}

std::vector<std::string_view> Options::texts(std::string_view key) const {
  std::vector<std::string_view> all;
  if (const Value* const value = find(key)) std::ranges::transform(items_or_self(*value), std::back_inserter(all), &Value::text);
  return all;
}

void Options::reject(std::string_view key, std::string message) {
  if (table_.find(key) != nullptr) {
    reject({pointer(key), std::move(message)});
  } else if (!missing_) {
    missing_ = {pointer_, std::move(message)};
  }
}

void Options::reject(ConfigError error) {
  if (!error_) error_ = std::move(error);
}

Configured<void> Options::finish() const {
  if (error_) return std::unexpected(*error_);
  for (const Field& field : table_.fields()) {
    if (schema_of(field.name) != nullptr) continue;
    std::vector<std::string> known;
    std::ranges::transform(keys_, std::back_inserter(known), &config::Schema::name);
    return std::unexpected(ConfigError{pointer(field.name), fmt::format("unknown key \"{}\"; {}", field.name, suggest(field.name, known))});
  }
  if (missing_) return std::unexpected(*missing_);
  return {};
}

}  // namespace sluice::transform
