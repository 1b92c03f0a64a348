// SPDX-License-Identifier: Apache-2.0
// Connects formats to the schema registry that runs in this process.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::format {

// The value of a format's `registry` key that selects it.
inline constexpr std::string_view kBuiltinRegistry = "builtin";

struct BuiltinResponse {
  int status = 0;
  std::string body{};
};
// Answers a request of the registry's HTTP API: a GET, or a POST if there is a body.
using BuiltinRegistry = std::function<BuiltinResponse(const std::string& target, const std::string& body)>;

// Both are thread-safe. An empty function removes the registry, and calls then return nothing.
void set_builtin_registry(BuiltinRegistry registry);
[[nodiscard]] std::optional<BuiltinResponse> call_builtin_registry(const std::string& target, const std::string& body);

// The PEM file that the registry's listener presents, or empty. Thread-safe.
void set_builtin_registry_certificate(std::string file);
[[nodiscard]] std::string builtin_registry_certificate();

}  // namespace sluice::format
