// SPDX-License-Identifier: Apache-2.0
// Strict reading of one configuration table.
#pragma once

#include <cstdint>
#include <expected>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/transform/value.hpp"

namespace sluice::transform {

struct ConfigError {
  std::string pointer{};  // RFC 6901, such as "/transforms/2/program"; for a missing key, the pointer of its table
  std::string message{};
};
template <typename T>
using Configured = std::expected<T, ConfigError>;

// Getters record the first error and return a harmless default, so a caller reads every key and then calls finish().
// Returned views live as long as the chain.
class Options {
 public:
  Options(Value table, std::string pointer);

  // Marks the key as known. Null if it is absent.
  [[nodiscard]] const Value* find(std::string_view key);
  [[nodiscard]] Value required(std::string_view key);
  [[nodiscard]] std::string_view text(std::string_view key);
  [[nodiscard]] std::string_view text(std::string_view key, std::string_view fallback);
  [[nodiscard]] bool flag(std::string_view key, bool fallback);
  [[nodiscard]] std::int64_t integer(std::string_view key, std::int64_t fallback, std::int64_t min, std::int64_t max);
  // The first choice is the default.
  [[nodiscard]] std::string_view choice(std::string_view key, std::initializer_list<std::string_view> choices);
  // A list of strings, or one string. Empty if the key is absent.
  [[nodiscard]] std::vector<std::string_view> texts(std::string_view key);

  [[nodiscard]] std::string pointer(std::string_view key) const;
  void reject(std::string_view key, std::string message);
  void reject(ConfigError error);
  [[nodiscard]] bool ok() const { return !error_ && !missing_; }
  // Reports an invalid value, else an unknown key with the nearest known one, else a missing key.
  [[nodiscard]] Configured<void> finish() const;

 private:
  Value table_;
  std::string pointer_;
  std::vector<std::string> known_;
  std::optional<ConfigError> error_;
  std::optional<ConfigError> missing_;
};

// `did you mean "x"?` if one of `known` is close to `name`; otherwise `use one of: ...`.
[[nodiscard]] std::string suggest(std::string_view name, const std::vector<std::string>& known);

}  // namespace sluice::transform
