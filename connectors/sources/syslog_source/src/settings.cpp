// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <sluice/line_decoder.hpp>

namespace sluice::syslog_source {

using listeners::Protocol;

void Settings::bind(Binding<Settings>& b) {
  bind_address(b);
  b.required<std::uint16_t>("port", &Settings::port, {1, 65'535}, "Port to listen on. The standard ports are 514, and 6514 for TLS.");
  b.optional<Protocol>("protocol", &Settings::protocol, Protocol::kBoth, "Transports to accept. TLS requires `tcp`.");
  b.optional("fallback_encoding", &Settings::fallback_encoding, "binary",
             "Encoding of messages that are not UTF-8: an iconv name such as windows-1252, or binary to keep the bytes.");
  b.optional("max_message_bytes", &Settings::max_message_bytes, 64 * kKiB, {1 * kKiB, 4 * kMiB},
             "A longer message is truncated, with a warning.");
  bind_limits(b, /*has_udp=*/true);
  bind_gaps(b);
  bind_connections(b, "Syslog over TLS (RFC 5425).");
}

void Settings::validate() const {
  validate_listener();
  try {
    validate_encoding(fallback_encoding);
  } catch (const TextError& error) {
    throw ConfigError("/fallback_encoding", error.what());
  }
}

}  // namespace sluice::syslog_source
