// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "core/base/parse_number.hpp"
#include "runtime/transform/java_regex.hpp"
#include "runtime/transform/pattern.hpp"

namespace sluice::smt {
namespace {

std::string_view without_blanks(std::string_view text) {
  while (!text.empty() && static_cast<unsigned char>(text.front()) <= ' ') text.remove_prefix(1);
  while (!text.empty() && static_cast<unsigned char>(text.back()) <= ' ') text.remove_suffix(1);
  return text;
}

}  // namespace

Names split_trimmed(std::string_view text, char separator) {
  Names parts;
  for (std::size_t at = 0; !text.empty() && at <= text.size();) {
    const std::size_t end = std::min(text.find(separator, at), text.size());
    parts.push_back(without_blanks(text.substr(at, end - at)));
    at = end + 1;
  }
  return parts;
}

std::string lower_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return out;
}

Settings::Settings(const Value& table, std::string pointer, Arena& arena, std::string_view nested) : pointer_(std::move(pointer)) {
  if (table.is(Kind::kString)) entries_["type"] = {table.text(), pointer_};
  for (const auto& [name, value] : table.fields()) {
    if (nested.empty() || name != nested) collect(value, std::string(name), child_pointer(pointer_, name), arena);
  }
}

void Settings::collect(const Value& value, const std::string& name, const std::string& pointer, Arena& arena) {
  for (const Field& field : value.fields())
    collect(field.value, fmt::format("{}.{}", name, field.name), child_pointer(pointer, field.name), arena);
  if (!value.fields().empty()) return;
  Names items;
  for (const Value& item : value.items()) {
    if (item.is_container() || item.text().contains(','))
      throw SettingError(pointer, fmt::format("\"{}\" must be a list of names without commas", name));
    items.push_back(item.text());
  }
  const std::string_view text = value.is_container() ? arena.copy(fmt::format("{}", fmt::join(items, ","))) : without_blanks(value.text());
  if (!entries_.try_emplace(name, Entry{text, pointer}).second) throw SettingError(pointer, fmt::format("\"{}\" is set twice", name));
}

std::optional<std::string_view> Settings::find(std::string_view key) {
  if (std::ranges::count(asked_, key) == 0) asked_.emplace_back(key);
  const auto found = entries_.find(key);
  return found == entries_.end() ? std::nullopt : std::optional(found->second.text);
}

std::string_view Settings::require(std::string_view key) {
  const auto found = find(key);
  if (!found) reject(key, "is required");
  return *found;
}

Names Settings::require_list(std::string_view key) {
  if (require(key).empty()) reject(key, "cannot be empty");
  return list(key);
}

std::string_view Settings::choice(std::string_view key, const Names& choices) {
  const std::string given = lower_case(text(key, choices.front()));
  const auto found = std::ranges::find(choices, given, lower_case);
  if (found == choices.end()) reject(key, fmt::format("must be one of: {}", fmt::join(choices, ", ")));
  return *found;
}

std::optional<std::int64_t> Settings::integer(std::string_view key) {
  if (!find(key)) return std::nullopt;
  const auto number = parse_number<std::int32_t>(text(key));
  if (!number) reject(key, "must be an integer");
  return *number;
}

void Settings::reject(std::string_view key, std::string_view problem) const {
  const auto found = entries_.find(key);
  throw SettingError(found == entries_.end() ? pointer_ : found->second.pointer, fmt::format("\"{}\" {}", key, problem));
}

void Settings::finish() const {
  for (const auto& [name, entry] : entries_) {
    if (std::ranges::count(asked_, name) == 0) reject(name, std::string(kUnreadOptionText) + transform::suggest(name, asked_));
  }
}

JavaPattern::JavaPattern(Settings& settings, std::string_view key, std::string_view replacement_key) {
  auto compiled = transform::compile_java_regex(settings.require(key));
  if (!compiled) settings.reject(key, compiled.error());
  pattern_ = *std::move(compiled);
  if (!replacement_key.empty()) read_replacement(settings, replacement_key);
}

void JavaPattern::read_replacement(Settings& settings, std::string_view key) {
  const std::string_view text = settings.require(key);
  const int groups = pattern_->NumberOfCapturingGroups();
  const auto digit = [&](std::size_t at) { return at < text.size() && text[at] >= '0' && text[at] <= '9' ? text[at] - '0' : -1; };
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '$') {
      if (text[at] == '\\') ++at;
      if (at == text.size()) settings.reject(key, "ends with a backslash");
      replacement_.emplace_back(text[at], -1);
      continue;
    }
    int group = digit(++at);
    while (group >= 0 && digit(at + 1) >= 0 && group * 10 + digit(at + 1) <= groups) group = group * 10 + digit(++at);
    if (const std::size_t end = text.find('}', at); text.substr(at).starts_with('{') && end != std::string_view::npos) {
      const auto named = pattern_->NamedCapturingGroups().find(std::string(text.substr(at + 1, end - at - 1)));
      if (named != pattern_->NamedCapturingGroups().end()) group = named->second;
      at = end;
    }
    if (group < 0 || group > groups) settings.reject(key, "refers to a group that the regular expression does not have");
    replacement_.emplace_back('$', group);
  }
}

bool JavaPattern::matches(std::string_view text) const {
  return RE2::FullMatch(transform::for_re2(text), *pattern_);
}

std::optional<std::string> JavaPattern::rewrite(std::string_view text) const {
  // Connect calls matches() and then replaceFirst(), whose match may be shorter than the text.
  std::vector<re2::StringPiece> groups(static_cast<std::size_t>(pattern_->NumberOfCapturingGroups()) + 1);
  if (!matches(text) ||
      !pattern_->Match(transform::for_re2(text), 0, text.size(), RE2::ANCHOR_START, groups.data(), static_cast<int>(groups.size())))
    return std::nullopt;
  std::string out;
  for (const auto& [character, group] : replacement_) {
    if (group < 0) out += character;
    if (group >= 0) out.append(groups[static_cast<std::size_t>(group)].begin(), groups[static_cast<std::size_t>(group)].end());
  }
  return out.append(text.substr(groups.front().size()));
}

}  // namespace sluice::smt
