// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/settings.hpp"

#include <algorithm>

#include <sluice/json_pointer.hpp>

#include "connectors/lib/taps/json_text.hpp"

namespace sluice::taps {
namespace {

std::string with_secret(JsonValue object, const std::string& name, std::size_t from, const Secret& secret) {
  const std::size_t dot = name.find('.', from);
  const std::string key = name.substr(from, dot - from);
  if (key.empty() || (object.exists() && object.kind() != JsonKind::kObject))
    throw ConfigError(child_pointer("/secrets", name), "the name must be a path through objects of config, such as credentials.token");
  std::string value = dot == std::string::npos ? json_string(secret.reveal()) : with_secret(object[key], name, dot + 1, secret);
  return ObjectText(object).set(key, std::move(value)).text();
}

bool has_nul(const std::string& text) {
  return text.find('\0') != std::string::npos;
}

}  // namespace

std::string TapSettings::config_json() const {
  JsonDocument document;
  try {
    const JsonValue given = document.parse(config.empty() ? "{}" : config.reveal());
    if (given.kind() != JsonKind::kObject) throw ConfigError("/config", "must be a JSON object");
    std::string json = to_json(given);
    for (const auto& [name, secret] : secrets) {
      if (static_cast<std::size_t>(std::ranges::count(name, '.')) + 1 >= kJsonNestingMax)
        throw ConfigError("/secrets", "a name has too many dots");
      json = with_secret(document.parse(json), name, 0, secret);
    }
    return json;
  } catch (const RecordError& error) {
    throw ConfigError("/config", error.what(), "pass text that may contain quotes or backslashes through `secrets`");
  }
}

void TapSettings::check() const {
  (void)config_json();
  if (command.front().empty() || std::ranges::any_of(command, has_nul))
    throw ConfigError("/command", "must start with a program and contain no NUL character");
  for (const auto& [name, value] : env) {
    if (name.empty() || name.find('=') != std::string::npos || has_nul(name) || has_nul(value))
      throw ConfigError(child_pointer("/env", name), "is not a valid environment variable");
  }
}

}  // namespace sluice::taps
