// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/registry_settings.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/duration.hpp>
#include <sluice/http/url.hpp>

#include "runtime/modules/formats/builtin_registry.hpp"

namespace sluice::format {
namespace {

bool is_url_with_scheme(std::string_view url, std::initializer_list<std::string_view> schemes) {
  return std::ranges::any_of(schemes, [url](std::string_view scheme) { return url.starts_with(scheme); }) && parse_url(url).problem.empty();
}

// Empty if the key is absent.
std::string readable_pem_file(transform::Options& options, std::string_view key, const std::filesystem::path& base_dir) {
  if (options.find(key) == nullptr) return {};
  const std::filesystem::path file = base_dir / options.text(key);
  try {
    (void)read_schema_file(file);
  } catch (const FormatError& e) {
    options.reject(key, fmt::format("{}: {}", file.string(), e.what()));
  }
  return file.string();
}

void read_registry_tls(transform::Options& options, const std::filesystem::path& base_dir, HttpOptions& http) {
  http.ca_file = readable_pem_file(options, "ca_file", base_dir);  // the former name of tls.ca_file
  const Value* const table = options.find("tls");
  if (table == nullptr) return;
  transform::Options tls(*table, options.pointer("tls"));
  static const transform::Keys kTlsKeys{transform::optional_key("ca_file"),
                                        transform::optional_key("cert_file"),
                                        transform::optional_key("key_file"),
                                        {.name = "key_password", .is_secret = true}};
  tls.declare(kTlsKeys);
  if (tls.find("ca_file") != nullptr) {
    if (!http.ca_file.empty()) options.reject("ca_file", R"("ca_file" is the former name of "tls.ca_file"; set only one)");
    http.ca_file = readable_pem_file(tls, "ca_file", base_dir);
  }
  http.cert_file = readable_pem_file(tls, "cert_file", base_dir);
  http.key_file = readable_pem_file(tls, "key_file", base_dir);
  http.key_password = Secret(std::string(tls.text("key_password")));
  for (const char* key : {"key_file", "key_password"}) {
    if (tls.find(key) != nullptr && http.cert_file.empty()) tls.reject(key, fmt::format(R"("{}" requires "cert_file")", key));
  }
  if (const auto finished = tls.finish(); !finished) options.reject(finished.error());
  if (!options.text("registry").starts_with("https://")) options.reject("tls", R"("tls" requires an https:// URL in "registry")");
}

void read_registry_proxy(transform::Options& options, const std::filesystem::path& base_dir, HttpOptions& http) {
  const std::string_view proxy = options.text("proxy");
  if (!proxy.empty() && !is_url_with_scheme(proxy, {"http://", "https://", "socks5://", "socks5h://"}))
    options.reject("proxy", R"("proxy" must be an http://, https://, socks5:// or socks5h:// URL)");
  http.proxy = Secret(std::string(proxy));
  http.proxy_ca_file = readable_pem_file(options, "proxy_ca_file", base_dir);
  if (!http.proxy_ca_file.empty() && !proxy.starts_with("https://"))
    options.reject("proxy_ca_file", R"("proxy_ca_file" requires an https:// proxy)");
}

}  // namespace

RegistrySettings read_registry_settings(transform::Options& options, const std::filesystem::path& base_dir) {
  static const transform::Keys kRegistryKeys{
      transform::optional_key("username"),      {.name = "password", .is_secret = true},
      {.name = "token", .is_secret = true},     transform::optional_key("tls", transform::KeyKind::kMap),
      transform::optional_key("ca_file"),       {.name = "proxy", .is_secret = true},
      transform::optional_key("proxy_ca_file"), transform::ranged_key("timeout", transform::KeyKind::kDuration, R"("5s")", 1, 60'000)};
  if (options.text("registry") == kBuiltinRegistry) return {.url = std::string(kBuiltinRegistry)};
  options.declare(kRegistryKeys);
  const auto text = [&](std::string_view key) { return std::string(options.text(key)); };
  RegistrySettings registry{.url = text("registry"), .username = text("username"), .password = text("password"), .token = text("token")};
  while (registry.url.ends_with('/')) registry.url.pop_back();
  if (!is_url_with_scheme(registry.url, {"http://", "https://"}) || registry.url.find_first_of("?#") != std::string::npos)
    options.reject("registry", "\"registry\" must be an http:// or https:// URL without a query");
  if (registry.token.find_first_of("\r\n") != std::string::npos) options.reject("token", "the token contains a line break");
  registry.http.connect_timeout = registry.http.total_timeout = parse_duration(options.text("timeout")).value_or(Duration(0));
  registry.http.max_body = Size{kSchemaBytesMax};
  read_registry_tls(options, base_dir, registry.http);
  read_registry_proxy(options, base_dir, registry.http);
  return registry;
}

}  // namespace sluice::format
