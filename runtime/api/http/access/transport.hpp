// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/awaitable.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/beast/core/buffers_prefix.hpp>

#include "runtime/api/http/access/certificate.hpp"

namespace sluice::http {

// An Asio stream over a TCP or Unix socket, with a deadline and optional TLS. Buffers and handlers are type-erased, so the HTTP and TLS
// templates are each compiled once. Handlers run on the socket's executor.
class Transport {
 public:
  using executor_type = boost::asio::any_io_executor;
  enum class Handshake { kDone, kPlainHttp, kFailed };

  explicit Transport(boost::asio::generic::stream_protocol::socket socket);
  ~Transport();
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  // Encrypts the stream if the result is kDone. With kPlainHttp the client expects an unencrypted response.
  [[nodiscard]] boost::asio::awaitable<Handshake> start_tls(const Certificate& certificate);
  // Tells the peer that no more data follows. Later reads return undecrypted bytes.
  [[nodiscard]] boost::asio::awaitable<void> shutdown_send();
  // The host name that a TLS client asked for with SNI. Empty if there is none.
  [[nodiscard]] std::string server_name();
  void close();
  void expires_after(std::chrono::seconds timeout);
  [[nodiscard]] executor_type get_executor();

  template <typename Buffers, typename Token>
  auto async_read_some(const Buffers& buffers, Token&& token) {
    const boost::asio::mutable_buffer buffer = boost::beast::buffers_front(buffers);
    return boost::asio::async_initiate<Token, Signature>([this, buffer](auto handler) { read_some(buffer, std::move(handler)); }, token);
  }
  template <typename Buffers, typename Callback>
  void async_write_some(const Buffers& buffers, Callback&& callback) {
    const std::vector<boost::asio::const_buffer> list(boost::asio::buffer_sequence_begin(buffers),
                                                      boost::asio::buffer_sequence_end(buffers));
    write_some(list, std::forward<Callback>(callback));
  }

 private:
  using Signature = void(boost::system::error_code, std::size_t);
  void read_some(boost::asio::mutable_buffer buffer, std::move_only_function<Signature> done);
  void write_some(const std::vector<boost::asio::const_buffer>& buffers, std::move_only_function<Signature> done);

  struct Layers;
  std::unique_ptr<Layers> layers_;
};

}  // namespace sluice::http
