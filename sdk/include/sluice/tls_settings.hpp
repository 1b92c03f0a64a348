// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/binding.hpp>

namespace sluice {

// The [plugin_config.tls] table of a client that does not use HTTP. Declare it with `b.section("tls", &Config::tls, "…")`.
struct TlsSettings {
  bool enabled = false;
  std::string ca_file{};
  std::string cert_file{};
  std::string key_file{};

  static void bind(Binding<TlsSettings>& b) {
    b.optional("enabled", &TlsSettings::enabled, false, "Connect with TLS, and verify the server's certificate and host name.");
    b.optional("ca_file", &TlsSettings::ca_file, "", "PEM file of trusted CAs. Empty uses the system's.");
    b.optional("cert_file", &TlsSettings::cert_file, "", "PEM file of the client certificate.");
    b.optional("key_file", &TlsSettings::key_file, "", "PEM file of the client's unencrypted private key.");
    for (const char* key : {"ca_file", "cert_file", "key_file"}) b.path(key);
  }

  void validate() const {
    if (!enabled && !(ca_file.empty() && cert_file.empty() && key_file.empty())) {
      throw ConfigError("/enabled", "certificate files are set, but TLS is disabled", "set tls.enabled = true");
    }
    if (cert_file.empty() != key_file.empty()) throw ConfigError("/cert_file", "cert_file and key_file must be set together");
  }
};

}  // namespace sluice
