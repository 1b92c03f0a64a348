// SPDX-License-Identifier: Apache-2.0
// Reads one configuration table against the schema of its keys.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <sluice/json_pointer.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "codec/value/value.hpp"
#include "runtime/base/schema.hpp"

namespace sluice::transform {

class FieldWatch;

struct ConfigError {
  std::string pointer{};  // RFC 6901, such as "/transforms/2/program"; for a missing key, the pointer of its table
  std::string message{};
};
template <typename T>
using Configured = std::expected<T, ConfigError>;

// Keys of kind kMap and kAny are validated by the code that reads them. A kArray is a list of strings, or one string.
using Keys = std::vector<config::Schema>;
using KeyKind = config::Kind;

// `fallback` is written as in TOML, without escapes.
[[nodiscard]] inline config::Schema optional_key(std::string name, KeyKind kind = KeyKind::kString, std::string fallback = {}) {
  return {.name = std::move(name), .kind = kind, .default_toml = std::move(fallback)};
}
[[nodiscard]] inline config::Schema required_key(std::string name, KeyKind kind = KeyKind::kString) {
  return {.name = std::move(name), .kind = kind, .is_required = true};
}
[[nodiscard]] inline config::Schema ranged_key(std::string name, KeyKind kind, std::string fallback, std::int64_t min, std::int64_t max) {
  return {.name = std::move(name), .kind = kind, .default_toml = std::move(fallback), .minimum = min, .maximum = max};
}
// The first choice is the default.
[[nodiscard]] inline config::Schema choice_key(std::string name, std::vector<std::string> choices) {
  return {.name = std::move(name), .default_toml = '"' + choices.front() + '"', .choices = std::move(choices)};
}

// Records the first error and keeps returning harmless values, so a caller reads every key and then calls finish().
// Returned views live as long as the chain.
class Options {
 public:
  Options(Value table, std::string pointer);

  // Allows these keys and validates their values. `keys` must be static, because defaults point into it.
  void declare(const Keys& keys);

  // Getters take declared keys only. Null if the key is absent.
  [[nodiscard]] const Value* find(std::string_view key) const;
  // The key's value, else its default, else null.
  [[nodiscard]] Value get(std::string_view key) const;
  [[nodiscard]] std::string_view text(std::string_view key) const { return get(key).text(); }
  // For a key whose default depends on other keys.
  [[nodiscard]] std::string_view text(std::string_view key, std::string_view fallback) const { return find(key) ? text(key) : fallback; }
  [[nodiscard]] bool flag(std::string_view key) const { return get(key).is_true(); }
  [[nodiscard]] std::int64_t integer(std::string_view key) const { return get(key).to_int64().value_or(0); }
  [[nodiscard]] std::vector<std::string_view> texts(std::string_view key) const;

  [[nodiscard]] std::string pointer(std::string_view key) const { return child_pointer(pointer_, key); }
  void reject(std::string_view key, std::string message);
  void reject(ConfigError error);
  [[nodiscard]] bool ok() const { return !error_ && !missing_; }
  // Reports an invalid value, else an unknown key with the nearest known one, else a missing key.
  [[nodiscard]] Configured<void> finish() const;

  // Each Path that is read from this table adds its watch.
  [[nodiscard]] std::vector<std::shared_ptr<FieldWatch>>& watches() { return watches_; }

 private:
  [[nodiscard]] const config::Schema* schema_of(std::string_view key) const;

  Value table_;
  std::string pointer_;
  std::vector<const config::Schema*> keys_;
  std::optional<ConfigError> error_;
  std::optional<ConfigError> missing_;
  std::vector<std::shared_ptr<FieldWatch>> watches_;
};

// `did you mean "x"?` if one of `known` is close to `name`; otherwise `use one of: ...`.
[[nodiscard]] std::string suggest(std::string_view name, const std::vector<std::string>& known);

}  // namespace sluice::transform
