// SPDX-License-Identifier: Apache-2.0
#include "connection_stream.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

namespace sluice::webhook_source {
namespace {

[[noreturn]] void throw_tls_error(std::string_view key, const std::string& path, std::string_view reason) {
  throw ConnectorError(
      "webhook.tls", fmt::format("cannot load tls.{} {}: {}", key, path, reason),
      {.hint =
           "use PEM files that the daemon may read; the key must match the certificate, and needs tls.key_password if it is encrypted"});
}

template <typename Load>
void load_tls_file(std::string_view key, const std::string& path, const Load& load) {
  // OpenSSL has no readable text for system errors.
  if (::access(path.c_str(), R_OK) != 0) throw_tls_error(key, path, std::generic_category().message(errno));
  try {
    load(path);
  } catch (const boost::system::system_error& error) {
    throw_tls_error(key, path, error.code().message());
  }
}

}  // namespace

std::unique_ptr<boost::asio::ssl::context> make_tls_context(const TlsConfig& config) {
  namespace ssl = boost::asio::ssl;
  if (config.cert_file.empty()) return nullptr;
  auto context = std::make_unique<ssl::context>(ssl::context::tls_server);
  SSL_CTX_set_min_proto_version(context->native_handle(), TLS1_2_VERSION);
  context->set_password_callback(
      [password = config.key_password](std::size_t, ssl::context::password_purpose) { return std::string(password.reveal()); });
  const std::string& key_file = config.key_file.empty() ? config.cert_file : config.key_file;
  load_tls_file("cert_file", config.cert_file, [&](const std::string& path) { context->use_certificate_chain_file(path); });
  load_tls_file("key_file", key_file, [&](const std::string& path) { context->use_private_key_file(path, ssl::context::pem); });
  if (SSL_CTX_check_private_key(context->native_handle()) != 1)
    throw_tls_error("key_file", key_file, "the key does not match the certificate");
  if (config.client_ca_file.empty()) return context;
  load_tls_file("client_ca_file", config.client_ca_file, [&](const std::string& path) { context->load_verify_file(path); });
  context->set_verify_mode(ssl::verify_peer | ssl::verify_fail_if_no_peer_cert);
  // Without a session ID context, OpenSSL fails the handshake of a verified client that resumes a session.
  const unsigned char session_context = 1;
  SSL_CTX_set_session_id_context(context->native_handle(), &session_context, 1);
  return context;
}

}  // namespace sluice::webhook_source
