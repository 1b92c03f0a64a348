// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <utility>

#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/beast/core/tcp_stream.hpp>

#include <sluice/tls_server.hpp>

namespace sluice::http_server {

// Returns null if TLS is not configured. Throws ConnectorError if a file cannot be loaded, so that the host tries again.
[[nodiscard]] std::unique_ptr<boost::asio::ssl::context> make_tls_context(const TlsServerSettings& config, const std::string& error_code,
                                                                          bool offers_http2);

// An Asio stream over TCP, with or without TLS. Timeouts set on tcp() apply to both.
class ConnectionStream {
 public:
  using Tls = boost::asio::ssl::stream<boost::beast::tcp_stream&>;
  using executor_type = boost::beast::tcp_stream::executor_type;  // NOLINT(readability-identifier-naming): required by Asio

  ConnectionStream(boost::asio::ip::tcp::socket socket, boost::asio::ssl::context* context)
      : tcp_(std::move(socket)), tls_(context != nullptr ? std::make_unique<Tls>(tcp_, *context) : nullptr) {}
  ConnectionStream(const ConnectionStream&) = delete;
  ConnectionStream& operator=(const ConnectionStream&) = delete;

  [[nodiscard]] boost::beast::tcp_stream& tcp() { return tcp_; }
  // Null without TLS.
  [[nodiscard]] Tls* tls() { return tls_.get(); }
  [[nodiscard]] executor_type get_executor() { return tcp_.get_executor(); }

  template <typename Buffers, typename Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    if (tls_) return tls_->async_read_some(buffers, std::forward<Handler>(handler));
    tcp_.async_read_some(buffers, std::forward<Handler>(handler));
  }
  template <typename Buffers, typename Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    if (tls_) return tls_->async_write_some(buffers, std::forward<Handler>(handler));
    tcp_.async_write_some(buffers, std::forward<Handler>(handler));
  }

 private:
  boost::beast::tcp_stream tcp_;
  std::unique_ptr<Tls> tls_;
};

}  // namespace sluice::http_server
