// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include <sluice/queue/gap_report.hpp>
#include <sluice/retry_call.hpp>
#include <sluice/tls_server.hpp>

namespace sluice::syslog_source {

enum class Protocol : std::uint8_t { kBoth, kTcp, kUdp };
constexpr auto enum_names(Protocol /*tag*/) {
  return std::to_array<EnumName<Protocol>>({{"both", Protocol::kBoth}, {"tcp", Protocol::kTcp}, {"udp", Protocol::kUdp}});
}

struct Settings : GapSettings {
  std::string address;
  std::uint16_t port = 0;
  Protocol protocol = Protocol::kBoth;
  std::string fallback_encoding;
  Size max_message_bytes{};
  Size queue_bytes{};
  std::uint32_t max_connections = 0;
  TlsServerSettings tls;
  RetryKeys connect;

  static void bind(Binding<Settings>& b);
  void validate() const;
};

}  // namespace sluice::syslog_source
