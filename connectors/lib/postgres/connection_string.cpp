// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/connection_string.hpp"

#include <pwd.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <map>
#include <memory>
#include <string_view>

#include <libpq-fe.h>

#include <sluice/system_ca.h>
#include <sluice/outcome.hpp>

namespace sluice::postgres {
namespace {

using ParsedOptions = std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)>;

std::string environment_value(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets variables while plugins run
  return value == nullptr ? "" : value;
}

// The name that libpq's message quotes last, or "" if it may be a part of a password that lacks its escapes.
std::string refused_parameter(std::string_view text, std::string_view message) {
  message = message.substr(0, message.rfind('"'));
  std::string name(message.substr(message.rfind('"') + 1));
  const std::size_t at = text.rfind(name + '=');
  const bool is_plain = name.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") == std::string::npos;
  if (!is_plain || at == std::string_view::npos || text.find("password") < at || text.find('@', at) != std::string_view::npos) return "";
  return name;
}

// libpq finds the home directory in either way, depending on its version.
bool has_own_root_certificate() {
  const auto is_in = [](const std::string& home) { return ::access((home + "/.postgresql/root.crt").c_str(), F_OK) == 0; };
  passwd entry{};
  passwd* user = nullptr;
  std::array<char, 4096> buffer{};
  ::getpwuid_r(::geteuid(), &entry, buffer.data(), buffer.size(), &user);
  return is_in(environment_value("HOME")) || (user != nullptr && is_in(user->pw_dir));
}

}  // namespace

void validate_connection_string(const std::string& text) {
  char* message = nullptr;
  const ParsedOptions options(PQconninfoParse(text.c_str(), &message), PQconninfoFree);
  const std::unique_ptr<char, void (*)(void*)> owned(message, PQfreemem);
  if (options) return;
  if (const std::string name = refused_parameter(text, message == nullptr ? "" : message); !name.empty()) {
    throw ConfigError("/connection", "libpq does not accept the connection parameter \"" + name + '"',
                      "Correct it, or remove it if it is meant for another client.");
  }
  throw ConfigError("/connection", "not a valid libpq connection string",
                    "Use postgresql://USER@HOST:5432/DATABASE or \"host=HOST dbname=DATABASE user=USER\".");
}

std::string system_ca_file() {
  const std::string named = environment_value("SSL_CERT_FILE");
  return named.empty() ? sluice_system_ca_file() : named;
}

std::vector<std::pair<std::string, std::string>> system_ca_options(const std::string& text) {
  std::map<std::string, std::string> values;
  const ParsedOptions given(PQconninfoParse(text.c_str(), nullptr), PQconninfoFree);
  for (const PQconninfoOption* option = given.get(); option != nullptr && option->keyword != nullptr; ++option) {
    values[option->keyword] = option->val != nullptr ? option->val : option->envvar != nullptr ? environment_value(option->envvar) : "";
  }
  const bool is_named = values["sslrootcert"] == "system" && values["sslmode"] != "disable";
  // A service file may name a CA.
  const bool is_default =
      values["sslmode"] == "verify-full" && values["sslrootcert"].empty() && values["service"].empty() && !has_own_root_certificate();
  if (!is_named && !is_default) return {};
  // Anyone can get a certificate from a public CA, so the host's name must match.
  return {{"sslmode", "verify-full"}, {"sslrootcert", system_ca_file()}};
}

}  // namespace sluice::postgres
