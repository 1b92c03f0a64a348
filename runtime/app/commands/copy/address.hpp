// SPDX-License-Identifier: Apache-2.0
// The SOURCE and DESTINATION of `sluice copy`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <boost/json/object.hpp>

#include "core/base/result.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/urls/server_url.hpp"

namespace sluice::app {

struct CopyAddress {
  // A kPlugin is a source with a declared URL. Like files, it fills one table, but it has no plan.
  enum class Kind : std::uint8_t { kLocal, kS3, kPostgres, kMysql, kSqlite, kDeclared, kPlugin };

  Kind kind = Kind::kLocal;
  std::string shown{};                    // the address without its password
  std::string path{};                     // an absolute path or pattern, or a key or prefix in a bucket
  boost::json::object settings{};         // the plugin's connection settings, with a reference for the password
  std::string identity{};                 // also covers the environment variables that select the server
  std::optional<std::string> password{};  // from the URL; the caller puts it into `password_variable`
  std::string password_variable{};
  std::string database{};  // of a SQL server; empty if only libpq knows it
  std::string scheme{};    // with `url`, of a kDeclared or kPlugin address, which a UrlConnector interprets
  config::ServerUrl url{};
  bool is_spooled = false;  // a kLocal source; see spooled_input.hpp

  [[nodiscard]] bool is_sql() const { return kind == Kind::kPostgres || kind == Kind::kMysql || kind == Kind::kSqlite; }
  [[nodiscard]] bool is_declared() const { return kind == Kind::kDeclared; }
  [[nodiscard]] bool is_plugin() const { return kind == Kind::kPlugin; }
  [[nodiscard]] bool is_database() const { return is_sql() || is_declared(); }
};

// An error never repeats the text, which may contain a password.
[[nodiscard]] Result<CopyAddress> parse_copy_address(std::string_view text, const std::string& password_variable,
                                                     const config::Environment& environment);

// Escapes `${`, so that the configuration loader reads the text unchanged.
[[nodiscard]] std::string config_literal(std::string_view text);

}  // namespace sluice::app
