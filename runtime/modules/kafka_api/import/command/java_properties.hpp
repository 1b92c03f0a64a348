// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/base/result.hpp"

namespace sluice::app {

using JavaProperties = std::map<std::string, std::string>;

// Parses UTF-8 text as java.util.Properties does, and trims the values as Kafka does. Errors: import.settings.
[[nodiscard]] Result<JavaProperties> parse_java_properties(std::string_view text);

struct JaasLogin {
  std::string module{};
  JavaProperties options{};
};
// Parses the value of sasl.jaas.config. An error never quotes the value.
[[nodiscard]] Result<JaasLogin> parse_jaas_login(std::string_view text);

}  // namespace sluice::app
