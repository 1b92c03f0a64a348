// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include <sluice/binding.hpp>
#include <sluice/message_format.hpp>
#include <sluice/record.hpp>
#include <sluice/retry_call.hpp>
#include <sluice/tls_settings.hpp>

namespace sluice {

struct BrokerAddress {
  std::string host{};
  std::uint16_t port = 0;

  // Reads "host", "host:port" or "[IPv6]:port". Throws ConfigError at /address.
  [[nodiscard]] static BrokerAddress parse(std::string_view text, std::uint16_t default_port);
  [[nodiscard]] std::string to_string() const;
};

// The connection keys that message broker clients share.
struct BrokerSettings {
  std::string address{};
  std::string username{};
  Secret password{};
  Duration timeout{10'000};
  TlsSettings tls{};
  RetryKeys connect{};

  // Declares the keys at the top level of Config, which derives from BrokerSettings.
  template <typename Config>
  static void bind_broker(Binding<Config>& b) {
    b.template required<std::string>("address", &Config::address, {.min = 1, .max = 300}, "Server as `host` or `host:port`.");
    b.template optional<std::string>("username", &Config::username, "", "User name.");
    b.template optional<Secret>("password", &Config::password, Secret(), "Password.");
    b.template optional<Duration>("timeout", &Config::timeout, BrokerSettings{}.timeout, {std::chrono::seconds(1), std::chrono::minutes(5)},
                                  "Timeout for connecting and for each response.");
    b.template section<TlsSettings>("tls", &Config::tls, "TLS settings.");
    bind_connect<Config>(b, &Config::connect);
  }
  void validate_broker() const { (void)BrokerAddress::parse(address, 1); }
};

// Where a source starts when it creates its group or consumer on the broker.
enum class QueueStart : std::uint8_t { kEarliest, kLatest };
constexpr auto enum_names(QueueStart /*unused*/) {
  return std::to_array<EnumName<QueueStart>>({{"earliest", QueueStart::kEarliest}, {"latest", QueueStart::kLatest}});
}

}  // namespace sluice
