// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include <sluice/binding.hpp>

namespace sluice {

// The [plugin_config.tls] table of a client that does not use HTTP. Declare it with `b.section("tls", &Config::tls, "…")`.
struct TlsSettings {
  // How the client library reads its private key: from key_file, from key_file with key_password, or from cert_file.
  enum class PrivateKey : std::uint8_t { kPlainFile, kEncryptedFile, kInCertFile };

  bool enabled = false;
  std::string ca_file{};
  std::string cert_file{};
  std::string key_file{};
  Secret key_password{};

  static void bind(Binding<TlsSettings>& b) { bind_tls(b, PrivateKey::kPlainFile); }

  // Declares the keys that the client library supports. Table is this struct or derives from it.
  template <typename Table>
  static void bind_tls(Binding<Table>& b, PrivateKey key) {
    const auto file = [&](const char* name, std::string Table::* member, const char* description) {
      b.optional(name, member, "", description);
      b.path(name);
    };
    b.template optional<bool>("enabled", &Table::enabled, false,
                              "Connect with TLS, and verify the server's certificate and host name. Setting any file also turns TLS on.");
    b.normalize([](Table& tls) { tls.enabled = tls.enabled || !tls.ca_file.empty() || !tls.cert_file.empty() || !tls.key_file.empty(); });
    file("ca_file", &Table::ca_file, "PEM file of trusted CAs. Empty uses the system's.");
    if (key == PrivateKey::kInCertFile)
      return file("cert_file", &Table::cert_file, "PEM file with the client certificate and its private key.");
    file("cert_file", &Table::cert_file, "PEM file of the client certificate.");
    if (key == PrivateKey::kPlainFile) return file("key_file", &Table::key_file, "PEM file of the client's unencrypted private key.");
    file("key_file", &Table::key_file, "PEM file of the client's private key.");
    b.template optional<Secret>("key_password", &Table::key_password, {}, "Password of the private key.");
  }

  void validate() const {
    if (cert_file.empty() != key_file.empty()) throw ConfigError("/cert_file", "cert_file and key_file must be set together");
  }
};

}  // namespace sluice
