// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <arpa/inet.h>

#include <sluice/line_decoder.hpp>

namespace sluice::syslog_source {

void Settings::bind(Binding<Settings>& b) {
  b.optional("address", &Settings::address, "127.0.0.1", "IP address to listen on. Use 0.0.0.0 or :: for all interfaces.");
  b.required("port", &Settings::port, {1, 65'535}, "Port to listen on. The standard ports are 514, and 6514 for TLS.");
  b.optional("protocol", &Settings::protocol, Protocol::kBoth, "Transports to accept. TLS requires `tcp`.");
  b.optional("fallback_encoding", &Settings::fallback_encoding, "binary",
             "Encoding of messages that are not UTF-8: an iconv name such as windows-1252, or binary to keep the bytes.");
  b.optional("max_message_bytes", &Settings::max_message_bytes, 64 * kKiB, {1 * kKiB, 4 * kMiB},
             "A longer message is truncated, with a warning.");
  b.optional("queue_bytes", &Settings::queue_bytes, 4 * kMiB, {64 * kKiB, 1 * kGiB},
             "Reading pauses when this much is waiting to be stored. Also the requested size of the UDP receive buffer.");
  b.optional("max_connections", &Settings::max_connections, 512, {1, 10'000}, "Maximum open TCP connections. Further senders wait.");
  bind_gaps(b);
  b.section("tls", &Settings::tls, "Syslog over TLS (RFC 5425).");
  bind_connect(b, &Settings::connect);
}

void Settings::validate() const {
  validate_gaps();
  in6_addr parsed{};
  if (inet_pton(AF_INET, address.c_str(), &parsed) != 1 && inet_pton(AF_INET6, address.c_str(), &parsed) != 1) {
    throw ConfigError("/address", '"' + address + "\" is not an IP address, such as 127.0.0.1");
  }
  if (!tls.cert_file.empty() && protocol != Protocol::kTcp) {
    throw ConfigError("/protocol", "TLS does not protect UDP", "Set protocol = \"tcp\".");
  }
  try {
    validate_encoding(fallback_encoding);
  } catch (const TextError& error) {
    throw ConfigError("/fallback_encoding", error.what());
  }
}

}  // namespace sluice::syslog_source
