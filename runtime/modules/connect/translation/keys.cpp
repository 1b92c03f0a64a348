// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/keys.hpp"

#include <algorithm>
#include <cctype>

#include <fmt/format.h>

#include "core/base/parse_number.hpp"

namespace sluice::connect {
namespace {

auto find_ignoring_case(const std::vector<std::string_view>& choices, std::string_view value) {
  const auto lower = [](char c) { return std::tolower(static_cast<unsigned char>(c)); };
  return std::ranges::find_if(choices, [&](std::string_view choice) { return std::ranges::equal(choice, value, {}, lower, lower); });
}

}  // namespace

std::string_view to_string(Use use) {
  switch (use) {
    case Use::kHarmless:
      return "harmless";
    case Use::kMapped:
      return "mapped";
    case Use::kRefused:
      return "refused";
    case Use::kUnknown:
      break;
  }
  return "unknown";
}

bool matches_pattern(std::string_view pattern, std::string_view key) {
  std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return pattern == key;
  if (!key.starts_with(pattern.substr(0, star))) return false;
  key.remove_prefix(star);
  while (true) {
    pattern.remove_prefix(star + 1);
    star = pattern.find('*');
    if (star == std::string_view::npos) return key.ends_with(pattern);
    const std::size_t at = key.find(pattern.substr(0, star));
    if (at == std::string_view::npos) return false;
    key.remove_prefix(at + star);
  }
}

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && static_cast<unsigned char>(text.front()) <= ' ') text.remove_prefix(1);
  while (!text.empty() && static_cast<unsigned char>(text.back()) <= ' ') text.remove_suffix(1);
  return text;
}

void Keys::record(std::string_view key, Use use, std::string_view reason) {
  KeyResult& result = results_[std::string(key)];
  if (use > result.use) result = {std::string(key), use, std::string(reason)};
}

std::optional<std::string> Keys::peek(std::string_view key) const {
  const auto found = values_.find(key);
  if (found == values_.end()) return std::nullopt;
  return std::string(trimmed(found->second));
}

std::vector<std::string> Keys::matching(std::string_view pattern) const {
  std::vector<std::string> keys;
  const std::string_view prefix = pattern.substr(0, pattern.find('*'));
  for (auto entry = values_.lower_bound(prefix); entry != values_.end() && entry->first.starts_with(prefix); ++entry) {
    if (matches_pattern(pattern, entry->first)) keys.push_back(entry->first);
  }
  return keys;
}

std::optional<std::string> Keys::take_verbatim(std::string_view key) {
  read_.emplace(key);
  if (has(key)) record(key, Use::kMapped);
  return peek(key);
}

std::optional<std::string> Keys::take_embedded(std::string_view key) {
  auto value = take_verbatim(key);
  if (value && has_reference(*value)) embedded_references_.emplace(key);
  return value;
}

std::optional<std::string> Keys::take(std::string_view key) {
  auto value = take_verbatim(key);
  if (!value || !has_reference(*value)) return value;
  record(key, Use::kRefused, "the translation needs this value, so it cannot come from a config provider; write the value here");
  return std::nullopt;
}

std::string Keys::require(std::string_view key) {
  std::string value = take(key, "");
  if (value.empty()) record(key, Use::kRefused, "a value is required");
  return value;
}

bool Keys::take_bool(std::string_view key, bool fallback) {
  return take_choice(key, {fallback ? "true" : "false", fallback ? "false" : "true"}) == "true";
}

std::optional<std::int64_t> Keys::take_integer(std::string_view key, std::int64_t min, std::int64_t max) {
  const auto text = take(key);
  if (!text) return std::nullopt;
  const auto number = parse_number<std::int64_t>(std::string_view(*text).substr(text->starts_with('+') ? 1 : 0));
  if (number && *number >= min && *number <= max) return number;
  record(key, Use::kRefused,
         max == std::numeric_limits<std::int64_t>::max() ? fmt::format("the value must be an integer of at least {}", min)
                                                         : fmt::format("the value must be an integer from {} to {}", min, max));
  return std::nullopt;
}

std::vector<std::string> Keys::take_list(std::string_view key) {
  const std::string text = take(key, "");
  std::vector<std::string> items;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = std::min(text.find(',', at), text.size());
    if (const std::string_view item = trimmed(std::string_view(text).substr(at, end - at)); !item.empty()) items.emplace_back(item);
    at = end + 1;
  }
  return items;
}

std::string Keys::take_choice(std::string_view key, const std::vector<std::string_view>& supported) {
  const auto found = find_ignoring_case(supported, take(key, supported.front()));
  if (found != supported.end()) return std::string(*found);
  record(key, Use::kRefused, fmt::format("Sluice supports these values: {}", fmt::join(supported, ", ")));
  return std::string(supported.front());
}

void Keys::harmless(std::string_view pattern, std::string_view reason) {
  for (const std::string& key : matching(pattern)) record(key, Use::kHarmless, reason);
}

void Keys::ignore(std::string_view pattern, std::string_view reason) {
  for (const std::string& key : matching(pattern)) {
    if (!is_refused(key)) results_[key] = {key, Use::kUnknown, fmt::format("Connect ignores this key too: {}", reason)};
  }
}

void Keys::only(std::string_view key, const std::vector<std::string_view>& values, std::string_view reason) {
  const auto value = peek(key);
  if (!value) return;
  read_.emplace(key);
  if (find_ignoring_case(values, *value) == values.end()) {
    record(key, Use::kRefused, reason);
  } else {
    record(key, Use::kHarmless, "Sluice always behaves this way");
  }
}

void Keys::refuse(std::string_view pattern, std::string_view reason) {
  if (has(pattern) || !pattern.contains('*')) {
    record(pattern, Use::kRefused, reason);
  } else {
    refuse_if_set(pattern, reason);
  }
}

void Keys::refuse_if_set(std::string_view pattern, std::string_view reason) {
  for (const std::string& key : matching(pattern)) record(key, Use::kRefused, reason);
}

void Keys::unsupported(const std::vector<std::string_view>& names, std::string_view reason) {
  for (const std::string_view name : names) {
    for (const std::string& key : matching(name)) {
      if (peek(key) != "") record(key, Use::kRefused, reason);
    }
  }
}

bool Keys::is_refused(std::string_view key) const {
  const auto found = results_.find(key);
  return found != results_.end() && found->second.use == Use::kRefused;
}

bool Keys::has_refusal() const {
  return std::ranges::any_of(results_, [](const auto& entry) { return entry.second.use == Use::kRefused; });
}

std::vector<KeyResult> Keys::results() const {
  auto all = results_;
  for (const auto& entry : values_) all.try_emplace(entry.first, KeyResult{entry.first, Use::kUnknown, "Sluice ignores this key"});
  std::vector<KeyResult> list;
  list.reserve(all.size());
  for (auto& entry : all) list.push_back(std::move(entry.second));
  return list;
}

}  // namespace sluice::connect
