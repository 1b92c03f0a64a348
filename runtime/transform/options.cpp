// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/options.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sluice/edit_distance.hpp>

namespace sluice::transform {

std::string suggest(std::string_view name, const std::vector<std::string>& known) {
  const auto distance = [name](const std::string& candidate) { return edit_distance(name.substr(0, 64), candidate); };
  const auto nearest = std::ranges::min_element(known, {}, distance);
  if (nearest != known.end() && distance(*nearest) <= 2) return fmt::format("did you mean \"{}\"?", *nearest);
  return fmt::format("use one of: {}", fmt::join(known, ", "));
}

Options::Options(Value table, std::string pointer) : table_(table), pointer_(std::move(pointer)) {
  if (!table_.is(Kind::kObject)) reject({pointer_, fmt::format("expected a table, found {}", describe(table_.kind()))});
}

const Value* Options::find(std::string_view key) {
  if (std::ranges::find(known_, key) == known_.end()) known_.emplace_back(key);
  return table_.find(key);
}

Value Options::required(std::string_view key) {
  if (const Value* const value = find(key)) return *value;
  reject(key, fmt::format("the key \"{}\" is required", key));
  return {};
}

std::string_view Options::text(std::string_view key) {
  return text(key, required(key).text());
}

std::string_view Options::text(std::string_view key, std::string_view fallback) {
  const Value* const value = find(key);
  if (value == nullptr) return fallback;
  if (!value->is(Kind::kString)) reject(key, fmt::format("\"{}\" must be a string, not {}", key, describe(value->kind())));
  return value->text();
}

bool Options::flag(std::string_view key, bool fallback) {
  const Value* const value = find(key);
  if (value == nullptr) return fallback;
  if (!value->is(Kind::kBool)) reject(key, fmt::format("\"{}\" must be true or false, not {}", key, describe(value->kind())));
  return value->is_true();
}

std::int64_t Options::integer(std::string_view key, std::int64_t fallback, std::int64_t min, std::int64_t max) {
  const Value* const value = find(key);
  if (value == nullptr) return fallback;
  if (const auto number = value->to_int64(); number && *number >= min && *number <= max) return *number;
  reject(key, fmt::format("\"{}\" must be an integer from {} to {}", key, min, max));
  return fallback;
}

std::string_view Options::choice(std::string_view key, std::initializer_list<std::string_view> choices) {
  const std::string_view chosen = text(key, *choices.begin());
  if (std::ranges::find(choices, chosen) != choices.end()) return chosen;
  reject(key, fmt::format("\"{}\" cannot be \"{}\"; {}", key, chosen, suggest(chosen, {choices.begin(), choices.end()})));
  return *choices.begin();
}

std::vector<std::string_view> Options::texts(std::string_view key) {
  std::vector<std::string_view> all;
  const Value* const value = find(key);
  if (value == nullptr) return all;
  for (const Value& item : value->is(Kind::kArray) ? std::span<const Value>(value->items()) : std::span(value, 1)) {
    if (!item.is(Kind::kString)) reject(key, fmt::format("\"{}\" must be a list of strings", key));
    all.push_back(item.text());
  }
  return all;
}

std::string Options::pointer(std::string_view key) const {
  std::string result = pointer_ + '/';
  for (const char c : key) {
    if (c == '~' || c == '/') {
      result += c == '~' ? "~0" : "~1";
    } else {
      result += c;
    }
  }
  return result;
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
    if (std::ranges::find(known_, field.name) != known_.end()) continue;
    return std::unexpected(
        ConfigError{pointer(field.name), fmt::format("unknown key \"{}\"; {}", field.name, suggest(field.name, known_))});
  }
  if (missing_) return std::unexpected(*missing_);
  return {};
}

}  // namespace sluice::transform
