// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <sluice/queue/settings.hpp>

#include "connectors/lib/net/waiting.hpp"

namespace sluice::net {

// A TCP client connection with optional TLS. Every wait has a timeout and ends on cancellation. Failures throw ConnectorError, after which
// the socket is unusable.
class Socket {
 public:
  Socket(const Context& context, BrokerAddress address, Duration timeout);

  void start_tls(const TlsSettings& tls);
  void write(std::string_view bytes);
  // Returns how many bytes it wrote, which is 0 at the deadline. The next write must then start with the same bytes.
  [[nodiscard]] std::size_t write_until(std::string_view bytes, std::uint64_t deadline_ns);
  // Returns the next bytes, valid until the next read, or none at the deadline.
  [[nodiscard]] std::string_view read_until(std::uint64_t deadline_ns);
  // Throws net.unavailable.
  [[noreturn]] void fail(const std::string& reason) const;
  [[noreturn]] void fail_timeout() const { fail("no response within " + format_duration(timeout_)); }

 private:
  struct FreeChain {
    void operator()(BIO* bio) const;
  };

  [[nodiscard]] bool wait_to_retry(std::uint64_t deadline_ns);
  [[noreturn]] void fail_tls(const std::string& action) const;

  const Context& context_;
  BrokerAddress address_;
  Duration timeout_;
  std::unique_ptr<BIO, FreeChain> bio_;  // owns fd_ and ssl_
  int fd_ = -1;
  SSL* ssl_ = nullptr;
  std::string buffer_;
};

}  // namespace sluice::net
