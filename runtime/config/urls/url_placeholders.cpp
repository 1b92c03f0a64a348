// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/urls/url_placeholders.hpp"

#include <algorithm>
#include <cctype>
#include <optional>
#include <ranges>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/base/host_port.hpp"
#include "runtime/base/url_secrets.hpp"

namespace sluice::config {
namespace json = boost::json;
namespace {

std::string as_url_segment(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    out += std::isalnum(byte) != 0 || std::string_view("-._~").contains(c) ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return out;
}

json::array hosts_with_ports(std::string_view hosts, std::int64_t default_port) {
  json::array out;
  for (const auto part : std::views::split(hosts, ',')) {
    const std::string_view text(part.begin(), part.end());
    const std::optional<HostPort> server = split_host_port(text);
    out.emplace_back(server && !server->port && default_port != 0 ? fmt::format("{}:{}", server->host, default_port) : std::string(text));
  }
  return out;
}

}  // namespace

UrlPlaceholders::UrlPlaceholders(std::string scheme, ServerUrl url, std::int64_t default_port, std::string_view table)
    : scheme_(std::move(scheme)), url_(std::move(url)) {
  const std::optional<HostPort> server = url_.hosts.contains(',') ? std::nullopt : split_host_port(url_.hosts);
  const std::string_view host = server ? server->host : "";
  port_ = server && server->port ? *server->port : default_port;
  has_own_port_ = server && server->port;
  parts_ = {{"{address}", server && port_ != 0 ? fmt::format("{}:{}", host, port_) : url_.hosts},
            {"{host}", std::string(host.starts_with('[') ? host.substr(1, host.size() - 2) : host)},
            {"{port}", port_ == 0 ? "" : fmt::to_string(port_)},
            {"{user}", url_.user},
            {"{password}", url_.password.value_or("")},
            {"{path}", url_.path.empty() ? "" : url_.path.substr(1)},
            {"{query}", url_.parameters.empty() ? "" : fmt::format("?{}", fmt::join(url_.parameters, "&"))},
            {"{table}", as_url_segment(table)}};
}

Result<void> UrlPlaceholders::fill(json::value& settings) {
  if (settings.is_object()) {
    for (auto& member : settings.get_object()) SLUICE_CHECK(fill(member.value()));
  } else if (settings.is_array()) {
    for (json::value& item : settings.get_array()) SLUICE_CHECK(fill(item));
  } else if (settings.is_string()) {
    SLUICE_TRY(settings, filled(std::string(settings.get_string())));
  }
  if (url_.hosts.empty() && (used_.contains("{address}") || used_.contains("{host}")))
    return fail(sluice::Errc::kInvalidArgument, fmt::format("the URL names no host after {}://", scheme_));
  return {};
}

std::string UrlPlaceholders::ignored_part() const {
  const auto ignores = [&](const std::string& key) { return !parts_.at(key).empty() && !used_.contains(key); };
  if (ignores("{user}") && !used_.contains("{url}")) return "user";
  if (ignores("{password}")) return "password";
  if (used_.contains("{url}")) return "";
  if (ignores("{path}")) return "path";
  if (ignores("{query}") && !url_.parameters.empty()) return used_.contains("{query.}") ? "such parameter" : "query";
  if (!ignores("{address}")) return "";
  if (!used_.contains("{host}")) return "host";
  if (parts_.at("{host}").empty()) return "list of hosts";
  return has_own_port_ && !used_.contains("{port}") ? "port" : "";
}

Result<json::value> UrlPlaceholders::filled(const std::string& pattern) {
  constexpr std::string_view kParameter = "{query.";
  if (pattern.starts_with(kParameter) && pattern.ends_with('}'))
    return take_parameter(std::string_view(pattern).substr(kParameter.size(), pattern.size() - kParameter.size() - 1));
  if (pattern == "{url}") {
    used_.insert(pattern);
    ServerUrl url = url_;
    url.user = as_url_segment(percent_decoded(url.user));  // libpq ends the login at the first @
    return json::value(url.without_password(scheme_));
  }
  if (pattern == "{addresses}") {
    used_.insert("{address}");
    return json::value(hosts_with_ports(url_.hosts, port_));
  }
  if (pattern == "{mysql_tls}") {
    used_.insert("{query}");
    SLUICE_TRY(json::object tls, mysql_tls_settings(url_));
    return json::value(std::move(tls));
  }
  if (const auto whole = parts_.find(pattern); whole != parts_.end()) {
    used_.insert(pattern);
    if (whole->second.empty()) return json::value();
    if (pattern == "{port}") return json::value(port_);
  }
  return json::value(filled_text(pattern));
}

std::string UrlPlaceholders::filled_text(std::string_view pattern) {
  std::string out;
  for (std::string_view rest = pattern; !rest.empty();) {
    const auto part = std::ranges::find_if(parts_, [&](const auto& entry) { return rest.starts_with(entry.first); });
    if (part == parts_.end()) {
      out += rest.front();
      rest.remove_prefix(1);
      continue;
    }
    used_.insert(part->first);
    out += pattern.contains("://") ? part->second : percent_decoded(part->second);
    rest.remove_prefix(part->first.size());
  }
  return out;
}

json::value UrlPlaceholders::take_parameter(std::string_view name) {
  used_.insert("{query.}");
  const std::string start = fmt::format("{}=", name);
  const auto found = std::ranges::find_if(url_.parameters, [&](const std::string& parameter) { return parameter.starts_with(start); });
  if (found == url_.parameters.end()) return nullptr;
  json::value value(percent_decoded(found->substr(start.size())));
  url_.parameters.erase(found);
  return value;
}

}  // namespace sluice::config
