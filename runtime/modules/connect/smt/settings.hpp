// SPDX-License-Identifier: Apache-2.0
// The options of one transform, predicate or converter, read as Connect reads its properties.
#pragma once

#include <re2/re2.h>

#include "runtime/modules/connect/smt/data.hpp"
#include "runtime/transform/options.hpp"

namespace sluice::smt {

struct SettingError : std::runtime_error {
  SettingError(std::string where, const std::string& message) : std::runtime_error(message), pointer(std::move(where)) {}
  std::string pointer;
};

// In the message of Settings::finish(), this follows the option's name.
inline constexpr std::string_view kUnreadOptionText = "is not supported; ";

using Names = std::vector<std::string_view>;

// Splits at each separator and trims the parts. Empty text has no parts.
[[nodiscard]] Names split_trimmed(std::string_view text, char separator);
[[nodiscard]] std::string lower_case(std::string_view text);

// Every value is text: a list is joined with commas, and a nested table gives dotted names. Methods throw SettingError.
// Returned views point into the table or the arena.
class Settings {
 public:
  // Leaves out the key `nested`, which the caller reads itself.
  Settings(const Value& table, std::string pointer, Arena& arena, std::string_view nested = {});

  void default_to(std::string_view key, std::string_view text) { entries_.try_emplace(std::string(key), Entry{text, pointer_}); }
  [[nodiscard]] std::optional<std::string_view> find(std::string_view key);
  [[nodiscard]] std::string_view require(std::string_view key);
  [[nodiscard]] std::string_view text(std::string_view key, std::string_view fallback = {}) { return find(key).value_or(fallback); }
  [[nodiscard]] Names list(std::string_view key) { return split_trimmed(text(key), ','); }
  [[nodiscard]] Names require_list(std::string_view key);
  [[nodiscard]] bool flag(std::string_view key, bool fallback) {
    return choice(key, {fallback ? "true" : "false", fallback ? "false" : "true"}) == "true";
  }
  [[nodiscard]] bool use_default() { return flag("replace.null.with.default", true); }
  // Ignores case. The first choice is the default.
  [[nodiscard]] std::string_view choice(std::string_view key, const Names& choices);
  [[nodiscard]] std::optional<std::int64_t> integer(std::string_view key);

  [[noreturn]] void reject(std::string_view key, std::string_view problem) const;
  // Refuses a key that was never asked for.
  void finish() const;

 private:
  struct Entry {
    std::string_view text{};
    std::string pointer{};
  };
  void collect(const Value& value, const std::string& name, const std::string& pointer, Arena& arena);

  std::string pointer_;
  std::map<std::string, Entry, std::less<>> entries_;
  std::vector<std::string> asked_;
};

// A Java regular expression that RE2 reads in the same way, with an optional replacement in Java's syntax.
class JavaPattern {
 public:
  JavaPattern(Settings& settings, std::string_view key, std::string_view replacement_key = {});

  [[nodiscard]] bool matches(std::string_view text) const;
  // Empty unless the whole text matches.
  [[nodiscard]] std::optional<std::string> rewrite(std::string_view text) const;

 private:
  void read_replacement(Settings& settings, std::string_view key);

  std::shared_ptr<const RE2> pattern_;
  std::vector<std::pair<char, int>> replacement_;  // a character and -1, or a group
};

}  // namespace sluice::smt
