// SPDX-License-Identifier: Apache-2.0
#include "connection_stream.hpp"

namespace sluice::http_server {
namespace {

int choose_http_version(SSL* /*ssl*/, const unsigned char** chosen, unsigned char* chosen_size, const unsigned char* offered,
                        unsigned offered_size, void* /*argument*/) {
  static constexpr unsigned char kServed[] = "\x02h2\x08http/1.1";
  const int match =
      SSL_select_next_proto(const_cast<unsigned char**>(chosen), chosen_size, kServed, sizeof kServed - 1, offered, offered_size);
  return match == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

}  // namespace

std::unique_ptr<boost::asio::ssl::context> make_tls_context(const TlsServerSettings& config, const std::string& error_code,
                                                            bool offers_http2) {
  namespace ssl = boost::asio::ssl;
  if (config.cert_file.empty()) return nullptr;
  auto context = std::make_unique<ssl::context>(ssl::context::tls_server);
  config.apply(context->native_handle(), error_code);
  if (offers_http2) SSL_CTX_set_alpn_select_cb(context->native_handle(), choose_http_version, nullptr);
  return context;
}

}  // namespace sluice::http_server
