// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include <sluice/queue/gap_report.hpp>
#include <sluice/retry_call.hpp>
#include <sluice/tls_server.hpp>

namespace sluice::listeners {

enum class Protocol : std::uint8_t { kBoth, kTcp, kUdp };
constexpr auto enum_names(Protocol /*tag*/) {
  return std::to_array<EnumName<Protocol>>({{"both", Protocol::kBoth}, {"tcp", Protocol::kTcp}, {"udp", Protocol::kUdp}});
}

// A listener's Config derives from this struct. It declares `port` itself, and `protocol` if it accepts UDP.
struct Settings : GapSettings {
  std::string address;
  std::uint16_t port = 0;
  Protocol protocol = Protocol::kTcp;
  Size queue_bytes{};
  std::uint32_t max_connections = 0;
  TlsServerSettings tls;
  RetryKeys connect;

  template <typename Config>
  static void bind_address(Binding<Config>& b) {
    b.template optional<std::string>("address", &Config::address, "127.0.0.1",
                                     "IP address to listen on. Use 0.0.0.0 or :: for all interfaces.");
  }
  template <typename Config>
  static void bind_limits(Binding<Config>& b, bool has_udp) {
    b.template optional<Size>("queue_bytes", &Config::queue_bytes, 4 * kMiB, {64 * kKiB, 1 * kGiB},
                              std::string("Reading pauses when this much is waiting to be stored.") +
                                  (has_udp ? " Also the requested size of the UDP receive buffer." : ""));
    b.template optional<std::uint32_t>("max_connections", &Config::max_connections, 512, {1, 10'000},
                                       "Maximum open TCP connections. Further senders wait.");
  }
  template <typename Config>
  static void bind_connections(Binding<Config>& b, const char* tls_description = "Accept only TLS connections.") {
    b.template section<TlsServerSettings>("tls", &Config::tls, tls_description);
    bind_connect<Config>(b, &Config::connect);
  }
  // Throws ConfigError.
  void validate_listener() const;
};

}  // namespace sluice::listeners
