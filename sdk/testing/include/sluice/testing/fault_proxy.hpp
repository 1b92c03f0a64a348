// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include <sluice/testing/connection_faults.hpp>

namespace sluice::testing {

// A TCP proxy on 127.0.0.1 that breaks connections on demand. It knows no protocol: the client's bytes are requests, and the server's
// bytes are responses. Thread-safe.
class FaultProxy final : public ConnectionFaults {
 public:
  FaultProxy();
  ~FaultProxy() override;

  // Sets the server of new connections. Throws std::invalid_argument if the address is unusable.
  void forward_to(const std::string& host, std::uint16_t port);
  void forward_to(const std::string& unix_socket_path);

  [[nodiscard]] std::uint16_t port() const;
  [[nodiscard]] std::string address() const { return "127.0.0.1:" + std::to_string(port()); }

  void drop_connections() override;
  void set_server_down(bool down) override;

  // Discards requests until let_go, which closes the connections.
  void hang();
  // Returns false if no request was discarded within the timeout.
  [[nodiscard]] bool wait_until_hanging(std::chrono::milliseconds timeout);
  void let_go();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

// A conformance subject with a real server. Its constructor calls proxy_.forward_to, and its config() names proxy_.address().
template <typename Subject>
class WithProxy : public Subject, public ConnectedSubject {
 public:
  ConnectionFaults& connection_faults() override { return proxy_; }
  void hang() override { proxy_.hang(); }
  bool wait_until_hanging(std::chrono::milliseconds timeout) override { return proxy_.wait_until_hanging(timeout); }
  void let_go() override { proxy_.let_go(); }

 protected:
  FaultProxy proxy_;
};

}  // namespace sluice::testing
