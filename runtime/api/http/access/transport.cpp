// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/transport.hpp"

#include <optional>

#include <boost/asio/redirect_error.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core/basic_stream.hpp>

namespace sluice::http {

struct Transport::Layers {
  using Plain = boost::beast::basic_stream<boost::asio::generic::stream_protocol>;
  explicit Layers(Plain::socket_type socket) : plain(std::move(socket)) {}

  Plain plain;
  std::optional<boost::asio::ssl::stream<Plain&>> tls;
};

Transport::Transport(boost::asio::generic::stream_protocol::socket socket) : layers_(std::make_unique<Layers>(std::move(socket))) {}

Transport::~Transport() = default;

boost::asio::awaitable<Transport::Handshake> Transport::start_tls(const Certificate& certificate) {
  SSL* connection = SSL_new(certificate.context());  // keeps the context alive if the certificate is replaced
  if (connection == nullptr) co_return Handshake::kFailed;
  layers_->tls.emplace(layers_->plain, connection);
  boost::system::error_code error;
  co_await layers_->tls->async_handshake(boost::asio::ssl::stream_base::server,
                                         boost::asio::redirect_error(boost::asio::use_awaitable, error));
  if (!error) co_return Handshake::kDone;
  layers_->tls.reset();
  const bool plain_http = error.category() == boost::asio::error::get_ssl_category() &&
                          ERR_GET_REASON(static_cast<unsigned>(error.value())) == SSL_R_HTTP_REQUEST;
  co_return plain_http ? Handshake::kPlainHttp : Handshake::kFailed;
}

boost::asio::awaitable<void> Transport::shutdown_send() {
  boost::system::error_code ignored;
  if (layers_->tls) {
    SSL_set_shutdown(layers_->tls->native_handle(), SSL_RECEIVED_SHUTDOWN);  // do not wait for the peer's close_notify
    co_await layers_->tls->async_shutdown(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
    layers_->tls.reset();
  }
  ::shutdown(layers_->plain.socket().native_handle(), SHUT_WR);
}

std::string Transport::server_name() {
  const char* name = layers_->tls ? SSL_get_servername(layers_->tls->native_handle(), TLSEXT_NAMETYPE_host_name) : nullptr;
  return name != nullptr ? name : "";
}

void Transport::close() {
  layers_->plain.close();
}

void Transport::expires_after(std::chrono::seconds timeout) {
  layers_->plain.expires_after(timeout);
}

Transport::executor_type Transport::get_executor() {
  return layers_->plain.get_executor();
}

void Transport::read_some(boost::asio::mutable_buffer buffer, std::move_only_function<Signature> done) {
  if (layers_->tls) return layers_->tls->async_read_some(buffer, std::move(done));
  layers_->plain.async_read_some(buffer, std::move(done));
}

void Transport::write_some(const std::vector<boost::asio::const_buffer>& buffers, std::move_only_function<Signature> done) {
  if (layers_->tls) return layers_->tls->async_write_some(buffers, std::move(done));
  layers_->plain.async_write_some(buffers, std::move(done));
}

}  // namespace sluice::http
