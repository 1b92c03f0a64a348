// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/urls/server_url.hpp"

#include <algorithm>
#include <cctype>
#include <ranges>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/base/host_port.hpp"
#include "runtime/base/url_secrets.hpp"

namespace sluice::config {

std::string ServerUrl::without_password(std::string_view scheme) const {
  return fmt::format("{}://{}{}{}{}{}{}", scheme, user, user.empty() ? "" : "@", hosts, path, parameters.empty() ? "" : "?",
                     fmt::join(parameters, "&"));
}

Result<ServerUrl> split_server_url(std::string_view rest) {
  ServerUrl url;
  std::string_view authority = rest.substr(0, rest.find_first_of("/?"));
  rest.remove_prefix(authority.size());
  if (rest.substr(0, rest.find('=', rest.find('?'))).contains('@'))
    return fail(sluice::Errc::kInvalidArgument, "the URL has an @ after its host; in a password, write / as %2F and ? as %3F");
  if (const std::size_t at = authority.rfind('@'); at != std::string_view::npos) {
    const std::string_view login = authority.substr(0, at);
    url.user = login.substr(0, login.find(':'));
    if (url.user.size() < login.size()) url.password = login.substr(url.user.size() + 1);
    authority.remove_prefix(at + 1);
  }
  url.hosts = authority;
  for (const auto host : std::views::split(authority, ',')) {
    const std::string_view text(host.begin(), host.end());
    const std::size_t colon = text.ends_with(']') ? std::string_view::npos : text.rfind(':');
    if (colon != std::string_view::npos && text.find_first_not_of("0123456789", colon + 1) != std::string_view::npos)
      return fail(sluice::Errc::kInvalidArgument, "the URL's port is not a number; in a password, write / as %2F and ? as %3F");
  }
  url.path = rest.substr(0, rest.find('?'));
  rest.remove_prefix(std::min(rest.size(), url.path.size() + 1));
  for (const auto part : std::views::split(rest, '&')) {
    std::string parameter(part.begin(), part.end());
    if (parameter.starts_with("sslpassword="))
      return fail(sluice::Errc::kInvalidArgument, "use the setting tls.key_password for `sslpassword`");
    if (parameter.starts_with("password=")) {
      url.password = parameter.substr(parameter.find('=') + 1);
    } else {
      url.parameters.push_back(std::move(parameter));
    }
  }
  return url;
}

Result<void> check_url_parts(const ServerUrl& url) {
  const auto is_host_character = [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view(".-_:[]").contains(static_cast<char>(c));
  };
  for (const auto part : std::views::split(url.hosts, ',')) {
    const std::string_view host(part.begin(), part.end());
    if (!split_host_port(host) || !std::ranges::all_of(host, is_host_character))
      return fail(sluice::Errc::kInvalidArgument, "the URL has no valid host and port");
  }
  // Sinks read braces as name templates, and have no common way to escape them.
  const std::string target = fmt::format("{}{}", url.path, fmt::join(url.parameters, "&"));
  if (target.contains('#') || percent_decoded(target).find_first_of("{}") != std::string::npos)
    return fail(sluice::Errc::kInvalidArgument, "the URL's path and parameters must not contain {, } or #");
  return {};
}

Result<boost::json::object> mysql_tls_settings(const ServerUrl& url) {
  boost::json::object tls;
  std::string mode;
  for (const std::string& parameter : url.parameters) {
    const std::string name = parameter.substr(0, parameter.find('='));
    const std::string value = percent_decoded(parameter.substr(std::min(parameter.size(), name.size() + 1)));
    if ((name != "ssl-mode" && name != "ssl-ca" && name != "ssl-cert" && name != "ssl-key") || value.empty()) {
      return fail(
          sluice::Errc::kInvalidArgument,
          "a mysql:// URL takes only values for ssl-mode, ssl-ca, ssl-cert and ssl-key; give other options as settings of the connector");
    }
    if (name == "ssl-mode") {
      mode = value;
      for (char& c : mode) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
      continue;
    }
    tls[name.substr(name.find('-') + 1) + "_file"] = value;
  }
  if (mode == "verify_identity") {
    tls["enabled"] = true;
  } else if (!mode.empty() && mode != "verify_ca" && mode != "required" && mode != "preferred" && mode != "disabled") {
    return fail(sluice::Errc::kInvalidArgument, "ssl-mode must be DISABLED, PREFERRED, REQUIRED, VERIFY_CA or VERIFY_IDENTITY");
  } else if (tls.contains("ca_file") && mode != "disabled") {
    tls["verify_hostname"] = false;
  } else if (!tls.empty() && mode == "disabled") {
    return fail(sluice::Errc::kInvalidArgument, "ssl-mode=DISABLED contradicts the URL's other parameters");
  } else if (mode == "verify_ca" || !tls.empty()) {
    return fail(sluice::Errc::kInvalidArgument,
                "ssl-mode=VERIFY_CA and a client certificate need ssl-ca=FILE, such as the server's ca.pem");
  } else if (!mode.empty()) {
    tls["mode"] = mode;
  }
  return tls;
}

}  // namespace sluice::config
