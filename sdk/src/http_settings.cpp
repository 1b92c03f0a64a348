// SPDX-License-Identifier: Apache-2.0
#include <sluice/http_settings.hpp>

#include <algorithm>
#include <initializer_list>

#include <sluice/http/url.hpp>
#include <sluice/http_request_head.hpp>

namespace sluice {
namespace {

bool has_url_scheme(std::string_view url, std::initializer_list<std::string_view> schemes) {
  return std::ranges::any_of(schemes, [url](std::string_view scheme) { return url.starts_with(scheme); });
}

bool has_http_control_character(std::string_view text) {
  return std::ranges::any_of(text, [](char c) { return (static_cast<unsigned char>(c) < 0x20 && c != '\t') || c == 0x7F; });
}

// Uses the parser that requests use. The message leaves the URL out, because it may hold credentials.
void validate_url_syntax(const std::string& pointer, std::string_view url) {
  if (has_http_control_character(url) || url.find(' ') != std::string_view::npos) {
    throw ConfigError(pointer, "the URL contains a space or a control character", "remove it, or write a space as %20");
  }
  // libcurl would take the first path segment of "http:///path" as the host.
  if (url.substr(url.find("//") + 2).starts_with('/')) throw ConfigError(pointer, "the URL has no host");
  if (const std::string problem = parse_url(url).problem; !problem.empty()) throw ConfigError(pointer, "the URL is invalid: " + problem);
}

}  // namespace

void HttpSettings::validate_http() const {
  if (cert_file.empty() && !key_file.empty()) throw ConfigError("/tls/key_file", "key_file requires cert_file");
  if (cert_file.empty() && !key_password.empty()) throw ConfigError("/tls/key_password", "key_password requires cert_file");
  if (!proxy_ca_file.empty() && !proxy.reveal().starts_with("https://")) {
    throw ConfigError("/proxy_ca_file", "proxy_ca_file requires an https:// proxy");
  }
  if (proxy.empty()) return;
  if (!has_url_scheme(proxy.reveal(), {"http://", "https://", "socks5://", "socks5h://"})) {
    throw ConfigError("/proxy", "the proxy URL must start with http://, https://, socks5:// or socks5h://");
  }
  validate_url_syntax("/proxy", proxy.reveal());
}

HttpOptions HttpSettings::http_options() const {
  return {.connect_timeout = connect_timeout,
          .total_timeout = timeout,
          .ca_file = ca_file,
          .cert_file = cert_file,
          .key_file = key_file,
          .key_password = key_password,
          .proxy = proxy,
          .proxy_ca_file = proxy_ca_file};
}

void validate_http_url(const std::string& pointer, std::string_view url) {
  if (!has_url_scheme(url, {"http://", "https://"})) throw ConfigError(pointer, "the URL must start with http:// or https://");
  validate_url_syntax(pointer, url);
}

void validate_http_header(const std::string& table_pointer, const std::string& name, const Secret& value) {
  if (!is_http_header_name(name)) throw ConfigError(table_pointer, '"' + name + "\" is not a valid HTTP header name");
  if (has_http_control_character(value.reveal())) {
    throw ConfigError(table_pointer + '/' + name, "the value of the header " + name + " has a line break or another control character");
  }
}

std::string redact_url(std::string_view url) {
  const std::size_t authority = url.find("//") + 2;
  url = url.substr(0, url.find_first_of("?#"));
  const std::size_t at = url.substr(0, url.find('/', authority)).rfind('@');
  if (at == std::string_view::npos || at < authority) return std::string(url);
  return std::string(url.substr(0, authority)).append(url.substr(at + 1));
}

}  // namespace sluice
