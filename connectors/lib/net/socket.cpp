// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/net/socket.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <system_error>
#include <utility>

namespace sluice::net {
namespace {

constexpr std::size_t kReadBytes = 64 << 10;

struct Lookup {
  int error = 0;
  std::unique_ptr<addrinfo, void (*)(addrinfo*)> addresses{nullptr, freeaddrinfo};
};

Lookup resolve(const BrokerAddress& address) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  Lookup lookup;
  lookup.error = getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &found);
  lookup.addresses.reset(found);
  return lookup;
}

// Returns an errno value, or 0.
int connect_socket(const Context& context, int fd, const addrinfo& to, Duration timeout) {
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (::connect(fd, to.ai_addr, to.ai_addrlen) != 0 && errno != EINPROGRESS) return errno;
  if (wait_for_socket(context, fd, POLLOUT, deadline_after(context, timeout)) == 0) return ETIMEDOUT;
  int error = 0;
  socklen_t size = sizeof error;
  return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

void clear_errors() {
  ERR_clear_error();
  errno = 0;
}

}  // namespace

void Socket::FreeChain::operator()(BIO* bio) const {
  BIO_free_all(bio);
  ERR_clear_error();
}

Socket::Socket(const Context& context, BrokerAddress address, Duration timeout)
    : context_(context), address_(std::move(address)), timeout_(timeout), buffer_(kReadBytes, '\0') {
  const auto lookup = std::make_shared<Lookup>();
  if (!run_interruptibly(context, deadline_after(context, timeout), [lookup, name = address_] { *lookup = resolve(name); })) {
    fail("the DNS lookup timed out");
  }
  if (lookup->error != 0) fail(gai_strerror(lookup->error));
  int error = 0;
  for (const addrinfo* to = lookup->addresses.get(); to != nullptr; to = to->ai_next) {
    fd_ = ::socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd_ < 0) {
      error = errno;
      continue;
    }
    bio_.reset(BIO_new_socket(fd_, BIO_CLOSE));
    error = connect_socket(context, fd_, *to, timeout);
    if (error == 0) return;
  }
  fail(std::generic_category().message(error));
}

void Socket::start_tls(const TlsSettings& tls) {
  clear_errors();
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> owner(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX* options = owner.get();
  if (options == nullptr) fail_tls("cannot set up TLS");
  SSL_CTX_set_min_proto_version(options, TLS1_2_VERSION);
  SSL_CTX_set_mode(options, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_verify(options, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_options(options, SSL_OP_IGNORE_UNEXPECTED_EOF);                        // the protocols frame their own messages
  SSL_CTX_set_default_passwd_cb(options, [](char*, int, int, void*) { return 0; });  // never prompt on the terminal
  if ((tls.ca_file.empty() ? SSL_CTX_set_default_verify_paths(options) : SSL_CTX_load_verify_file(options, tls.ca_file.c_str())) != 1) {
    fail_tls("cannot load " + tls.ca_file);
  }
  if (!tls.cert_file.empty()) {
    if (SSL_CTX_use_certificate_chain_file(options, tls.cert_file.c_str()) != 1) fail_tls("cannot load " + tls.cert_file);
    if (SSL_CTX_use_PrivateKey_file(options, tls.key_file.c_str(), SSL_FILETYPE_PEM) != 1) fail_tls("cannot load " + tls.key_file);
  }
  BIO* filter = BIO_new_ssl(options, /*client=*/1);
  if (filter == nullptr) fail_tls("cannot set up TLS");
  bio_.reset(BIO_push(filter, bio_.release()));
  BIO_get_ssl(filter, &ssl_);
  const char* host = address_.host.c_str();
  const bool is_ip = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_), host) == 1;
  if (!is_ip && (SSL_set1_host(ssl_, host) != 1 || SSL_set_tlsext_host_name(ssl_, host) != 1)) fail_tls("cannot set the host name");
  const std::uint64_t deadline = deadline_after(context_, timeout_);
  for (clear_errors(); BIO_do_handshake(filter) != 1; clear_errors()) {
    if (!wait_to_retry(deadline)) fail("the TLS handshake timed out");
  }
}

void Socket::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t written = write_until(bytes, deadline_after(context_, timeout_));
    if (written == 0) fail_timeout();
    bytes.remove_prefix(written);
  }
}

std::size_t Socket::write_until(std::string_view bytes, std::uint64_t deadline_ns) {
  do {
    clear_errors();
    std::size_t written = 0;
    if (BIO_write_ex(bio_.get(), bytes.data(), bytes.size(), &written) == 1) return written;
  } while (wait_to_retry(deadline_ns));
  return 0;
}

std::string_view Socket::read_until(std::uint64_t deadline_ns) {
  context_.throw_if_cancelled();
  do {
    clear_errors();
    std::size_t size = 0;
    if (BIO_read_ex(bio_.get(), buffer_.data(), buffer_.size(), &size) == 1) return {buffer_.data(), size};
  } while (wait_to_retry(deadline_ns));
  return {};
}

// Follows a BIO call that made no progress. Returns false at the deadline.
bool Socket::wait_to_retry(std::uint64_t deadline_ns) {
  const int error = errno;
  if (BIO_should_retry(bio_.get()))
    return wait_for_socket(context_, fd_, BIO_should_write(bio_.get()) ? POLLOUT : POLLIN, deadline_ns) != 0;
  if (ssl_ != nullptr && ERR_peek_error() != 0) fail_tls("TLS with " + address_.to_string() + " failed");
  fail(error != 0 ? std::generic_category().message(error) : "closed by the server");
}

void Socket::fail(const std::string& reason) const {
  throw ConnectorError("net.unavailable", "the connection to " + address_.to_string() + " failed: " + reason,
                       {.hint = "check that the server is running, and that the address and the `tls` settings match its listener"});
}

void Socket::fail_tls(const std::string& action) const {
  const unsigned long error = ERR_peek_error();
  const char* known = ERR_reason_error_string(error);
  std::string reason = known != nullptr ? known : "unknown error";
  if (ERR_SYSTEM_ERROR(error)) reason = std::generic_category().message(ERR_GET_REASON(error));
  const long verification = ssl_ != nullptr ? SSL_get_verify_result(ssl_) : X509_V_OK;
  if (verification != X509_V_OK) reason.append(": ").append(X509_verify_cert_error_string(verification));
  throw ConnectorError("net.tls", action + ": " + reason, {.hint = "check the tls settings and the names in the server's certificate"});
}

}  // namespace sluice::net
