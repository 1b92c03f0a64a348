// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice::http {

// A change that a client requested, or a request that was refused for lack of permission. Any field may hold the client's text.
struct AuditEvent {
  std::string_view key_name{};  // empty if the client presented no valid key
  std::string_view peer{};      // "192.0.2.7:50412" or "unix uid=1000 pid=4711"
  std::string_view action{};    // "POST", "CreateTopics"
  std::string_view object{};    // "/api/v1/topics", "shop/orders"
  std::string_view outcome{};   // "201", "TOPIC_AUTHORIZATION_FAILED"
  std::string_view details{};   // optional: "name=shop/orders partitions=3"; escape each value with audit_word()
};

// Limits the length and percent-encodes spaces, quotes, parentheses and all bytes that are not printable ASCII. Masks secrets first.
[[nodiscard]] std::string audit_word(std::string_view text);

// "ACTION OBJECT by PEER with key 'NAME': OUTCOME (DETAILS)". No field can imitate another field or start a new line.
[[nodiscard]] std::string format_audit_line(const AuditEvent& event);

// Writes the line to the daemon's log with the prefix "admin: ", whatever the log level. Thread-safe.
void write_audit_line(const AuditEvent& event);

}  // namespace sluice::http
