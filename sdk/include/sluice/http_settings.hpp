// SPDX-License-Identifier: Apache-2.0
// The timeout, TLS and proxy keys that all connectors built on HttpClient share:
//
//   struct AcmeConfig : sluice::HttpSettings {
//     std::string url;
//     static void bind(sluice::Binding<AcmeConfig>& b) {
//       b.required("url", &AcmeConfig::url, "Endpoint URL.");
//       bind_http(b);
//     }
//     void validate() const {
//       sluice::validate_http_url("/url", url);
//       validate_http();
//     }
//   };
//
//   sluice::HttpClient client(config.http_options(), context.stop());
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include <sluice/binding.hpp>
#include <sluice/http_client.hpp>

namespace sluice {

struct HttpSettings {
  Duration connect_timeout{10'000};
  Duration timeout{30'000};
  std::string ca_file{};
  std::string cert_file{};
  std::string key_file{};
  Secret key_password{};
  Secret proxy{};
  std::string proxy_ca_file{};

  // Declares the keys and the [tls] table of Config, which derives from HttpSettings.
  template <typename Config>
  static void bind_http(Binding<Config>& b) {
    const HttpSettings defaults;
    const auto duration = [&](const char* key, Duration HttpSettings::* member, const char* description) {
      b.template optional<Duration>(key, member, defaults.*member, {Duration{10}, std::chrono::hours(1)}, description);
    };
    const auto file = [&](const char* key, std::string Config::* member, const char* description) {
      b.optional(key, member, "", {.min = 0, .max = 4000}, description);
      b.path(key);
    };
    const auto secret = [&](const char* key, Secret Config::* member, const char* description) {
      b.optional(key, member, Secret(), {.min = 0, .max = 4096}, description);
    };
    duration("connect_timeout", &Config::connect_timeout, "Timeout for DNS lookup, TCP connect and TLS handshake together.");
    duration("timeout", &Config::timeout, "Timeout for a whole request, including the response.");
    b.table("tls", "TLS settings.");
    file("tls.ca_file", &Config::ca_file, "PEM file of CA certificates to trust instead of the system's.");
    file("tls.cert_file", &Config::cert_file, "PEM file with the client certificate chain, for mutual TLS.");
    file("tls.key_file", &Config::key_file, "PEM file with the client's private key, if cert_file does not contain it.");
    secret("tls.key_password", &Config::key_password, "Password of an encrypted private key.");
    for (const std::string key : {"ca_file", "cert_file", "key_file", "key_password"}) b.alias(key, "tls." + key);
    secret("proxy", &Config::proxy,
           "Proxy URL (http, https, socks5 or socks5h), with user:password@ if needed. Proxy environment variables are ignored.");
    file("proxy_ca_file", &Config::proxy_ca_file, "Like tls.ca_file, for the certificate of an https:// proxy.");
  }
  // Throws ConfigError. Does no I/O.
  void validate_http() const;
  [[nodiscard]] HttpOptions http_options() const;
};

// Both throw ConfigError, at the given JSON pointer, for a value that HttpClient could not send.
void validate_http_url(const std::string& pointer, std::string_view url);
void validate_http_header(const std::string& table_pointer, const std::string& name, const Secret& value);

// A valid URL without its user, password, query and fragment, for use in messages.
[[nodiscard]] std::string redact_url(std::string_view url);

}  // namespace sluice
