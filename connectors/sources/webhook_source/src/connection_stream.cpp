// SPDX-License-Identifier: Apache-2.0
#include "connection_stream.hpp"

namespace sluice::webhook_source {

std::unique_ptr<boost::asio::ssl::context> make_tls_context(const TlsServerSettings& config) {
  namespace ssl = boost::asio::ssl;
  if (config.cert_file.empty()) return nullptr;
  auto context = std::make_unique<ssl::context>(ssl::context::tls_server);
  config.apply(context->native_handle(), "webhook.tls");
  return context;
}

}  // namespace sluice::webhook_source
