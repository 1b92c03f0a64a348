// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/audit_log.hpp"

#include <fmt/format.h>

#include "runtime/base/log_access.hpp"

namespace sluice::http {
namespace {

constexpr std::size_t kAuditWordBytesMax = 512;
constexpr std::size_t kAuditDetailsBytesMax = 4096;

std::string audit_escaped(std::string_view raw, std::string_view reserved, std::size_t bytes_max) {
  std::string out;
  for (const char c : raw) {
    if (out.size() >= bytes_max) return out + "...";
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte > '~' || reserved.contains(c)) {
      out += fmt::format("%{:02X}", byte);
    } else {
      out += c;
    }
  }
  return out.empty() ? "-" : out;
}

}  // namespace

std::string audit_word(std::string_view text) {
  return audit_escaped(logging::mask_known_secrets(text), " '\"()", kAuditWordBytesMax);
}

// The key name and the peer are not masked, or a caller could hide them by defining a connector with such a secret.
std::string format_audit_line(const AuditEvent& event) {
  std::string line = fmt::format("{} {} by {}", audit_word(event.action), audit_word(event.object),
                                 audit_escaped(event.peer, "'\"()", kAuditWordBytesMax));
  if (!event.key_name.empty()) line += fmt::format(" with key '{}'", audit_escaped(event.key_name, " '\"()", kAuditWordBytesMax));
  line += fmt::format(": {}", audit_word(event.outcome));
  if (!event.details.empty()) line += fmt::format(" ({})", audit_escaped(event.details, "'\"()", kAuditDetailsBytesMax));
  return line;
}

void write_audit_line(const AuditEvent& event) {
  logging::write_at_any_level("admin: " + format_audit_line(event));
}

}  // namespace sluice::http
