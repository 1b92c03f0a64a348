// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <string>
#include <string_view>
#include <system_error>

#include <sluice/binding.hpp>

namespace sluice {

// The [plugin_config.tls] table of a connector that listens. A plugin that includes this header must link OpenSSL 3.
struct TlsServerSettings {
  std::string cert_file{};  // empty = no TLS
  std::string key_file{};
  Secret key_password{};
  std::string client_ca_file{};

  static void bind(Binding<TlsServerSettings>& b) {
    using Self = TlsServerSettings;
    const Length length{.min = 0, .max = 4000};
    b.optional("cert_file", &Self::cert_file, "", length, "PEM file with the server certificate chain. Enables TLS.");
    b.optional("key_file", &Self::key_file, "", length, "PEM file with the private key, if cert_file does not contain it.");
    b.optional("key_password", &Self::key_password, Secret(), length, "Password of an encrypted private key.");
    b.optional("client_ca_file", &Self::client_ca_file, "", length,
               "PEM file of CA certificates. Senders must present a client certificate signed by one of them.");
    for (const char* key : {"cert_file", "key_file", "client_ca_file"}) b.path(key);
  }

  void validate() const {
    if (cert_file.empty() && (!key_file.empty() || !key_password.empty() || !client_ca_file.empty())) {
      throw ConfigError("/cert_file", "the other tls settings require tls.cert_file");
    }
  }

  // Loads the files into `context` and requires TLS 1.2 or later. Throws ConnectorError with `error_code`, so that the host retries.
  void apply(SSL_CTX* context, const std::string& error_code) const {
    const auto check = [&](int result, const std::string& key, const std::string& path, const char* reason = nullptr) {
      const auto error = ERR_peek_error();
      ERR_clear_error();
      if (result == 1) return;
      // OpenSSL has no text for system errors.
      if (reason == nullptr) reason = ERR_reason_error_string(error);
      const std::string text = reason != nullptr ? reason : std::generic_category().message(ERR_GET_REASON(error));
      throw ConnectorError(error_code, "cannot load tls." + key + " " + path + ": " + text,
                           {.hint = "use PEM files that the daemon may read; the key must match the certificate, and needs "
                                    "tls.key_password if it is encrypted"});
    };
    ERR_clear_error();
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    check(SSL_CTX_use_certificate_chain_file(context, cert_file.c_str()), "cert_file", cert_file);
    const std::string& key_path = key_file.empty() ? cert_file : key_file;
    std::string password(key_password.reveal());
    SSL_CTX_set_default_passwd_cb_userdata(context, password.data());
    const int loaded = SSL_CTX_use_PrivateKey_file(context, key_path.c_str(), SSL_FILETYPE_PEM);
    SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
    check(loaded, "key_file", key_path);
    check(SSL_CTX_check_private_key(context), "key_file", key_path, "the key does not match the certificate");
    if (client_ca_file.empty()) return;
    check(SSL_CTX_load_verify_file(context, client_ca_file.c_str()), "client_ca_file", client_ca_file);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    // Without a session ID context, OpenSSL fails the handshake of a verified client that resumes a session.
    const unsigned char session_context = 1;
    SSL_CTX_set_session_id_context(context, &session_context, 1);
  }
};

}  // namespace sluice
