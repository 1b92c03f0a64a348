// SPDX-License-Identifier: Apache-2.0
// The syntax of a server's URL. Errors never repeat the URL, which may contain a password.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "core/base/result.hpp"

namespace sluice::config {

// The parts keep their percent-encoding.
struct ServerUrl {
  std::string user{};
  std::optional<std::string> password{};
  std::string hosts{};
  std::string path{};  // with its slash
  std::vector<std::string> parameters{};

  [[nodiscard]] std::string without_password(std::string_view scheme) const;
};

// `rest` follows the "://". Unlike RFC 3986, it may have a list of hosts, and a password with an unescaped @ or #.
[[nodiscard]] Result<ServerUrl> split_server_url(std::string_view rest);

// Fails unless the hosts, the path and the parameters can become settings of their own.
[[nodiscard]] Result<void> check_url_parts(const ServerUrl& url);

// The `tls` table for the parameters of MySQL's client. Without a mode, a CA means VERIFY_CA. Relative paths stay relative.
[[nodiscard]] Result<boost::json::object> mysql_tls_settings(const ServerUrl& url);

}  // namespace sluice::config
