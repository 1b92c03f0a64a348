// SPDX-License-Identifier: Apache-2.0
// The keys of one Kafka Connect configuration, and what the translation did with each.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::connect {

using Properties = std::map<std::string, std::string, std::less<>>;

// A later use of a key replaces an earlier one only if it comes later in this list.
enum class Use : std::uint8_t { kUnknown, kHarmless, kMapped, kRefused };
[[nodiscard]] std::string_view to_string(Use use);

struct KeyResult {
  std::string key{};  // a refusal may name a key that is missing
  Use use = Use::kUnknown;
  std::string reason{};  // never contains a secret
};

// No method fails. A bad value records a refusal and reads as absent, so that one run reports every problem.
// A pattern is a key in which `*` matches any text.
class Keys {
 public:
  explicit Keys(Properties values) : values_(std::move(values)) {}

  // These record nothing.
  [[nodiscard]] bool has(std::string_view key) const { return values_.contains(key); }
  [[nodiscard]] std::optional<std::string> peek(std::string_view key) const;
  [[nodiscard]] std::string peek_untrimmed(std::string_view key) const { return has(key) ? values_.find(key)->second : ""; }
  [[nodiscard]] std::vector<std::string> matching(std::string_view pattern) const;

  // The take methods record the key as mapped, and trim its value as Connect does. They refuse a reference to a config provider,
  // which makes translate() resolve it and start again.
  std::optional<std::string> take(std::string_view key);
  std::string take(std::string_view key, std::string_view fallback) { return take(key).value_or(std::string(fallback)); }
  // Refuses a missing or empty value.
  std::string require(std::string_view key);
  // Like take(), but the value may contain references, which the daemon resolves later: see has_reference(). Copy such a value into a
  // setting without parsing, quoting or escaping it. Use this for passwords, users and whole URLs.
  std::optional<std::string> take_verbatim(std::string_view key);
  // For a value that the class quotes or checks before it embeds it in a connection string or URL. A reference in it defers the
  // translation until the daemon loads the connector. The class then runs again with the resolved value.
  std::optional<std::string> take_embedded(std::string_view key);
  bool take_bool(std::string_view key, bool fallback);
  std::optional<std::int64_t> take_integer(std::string_view key, std::int64_t min = 0,
                                           std::int64_t max = std::numeric_limits<std::int64_t>::max());
  // Splits at commas, and drops empty items.
  std::vector<std::string> take_list(std::string_view key);
  // Ignores case, and returns the spelling in `supported`. A missing key gives the first one.
  std::string take_choice(std::string_view key, const std::vector<std::string_view>& supported);

  // Records and destinations are the same without the keys that match.
  void harmless(std::string_view pattern, std::string_view reason);
  // The original ignores the keys that match. They are unknown, even if they were taken.
  void ignore(std::string_view pattern, std::string_view reason);
  // The key is harmless with one of these values, ignoring case, and refused for `reason` with another.
  void only(std::string_view key, const std::vector<std::string_view>& values, std::string_view reason);
  // A key without `*` is refused even if it is missing, which suits an unsupported default.
  void refuse(std::string_view pattern, std::string_view reason);
  void refuse_if_set(std::string_view pattern, std::string_view reason);
  // Refuses each of these keys that has a value. Use `*` only for a part of the name that the user chooses.
  void unsupported(const std::vector<std::string_view>& names, std::string_view reason);

  [[nodiscard]] bool is_used(std::string_view key) const { return results_.contains(key); }
  // Whether a take method or only() has looked at the value.
  [[nodiscard]] bool is_read(std::string_view key) const { return read_.contains(key); }
  // The keys in which take_embedded() has met a reference.
  [[nodiscard]] const std::set<std::string, std::less<>>& embedded_references() const { return embedded_references_; }
  [[nodiscard]] bool is_refused(std::string_view key) const;
  [[nodiscard]] bool has_refusal() const;
  // Sorted by key. A key that nothing used is unknown, and is accepted.
  [[nodiscard]] std::vector<KeyResult> results() const;

 private:
  void record(std::string_view key, Use use, std::string_view reason = {});

  Properties values_;
  std::set<std::string, std::less<>> read_;
  std::set<std::string, std::less<>> embedded_references_;
  std::map<std::string, KeyResult, std::less<>> results_;
};

[[nodiscard]] bool matches_pattern(std::string_view pattern, std::string_view key);
[[nodiscard]] std::string_view trimmed(std::string_view text);

// Inside the translation, these two noncharacters enclose a reference to a config provider. Submitted text cannot contain them.
inline constexpr std::string_view kReferenceStart = "\xEF\xB7\x90";
inline constexpr std::string_view kReferenceEnd = "\xEF\xB7\x91";
[[nodiscard]] inline bool has_reference(std::string_view text) {
  return text.contains(kReferenceStart);
}

}  // namespace sluice::connect
