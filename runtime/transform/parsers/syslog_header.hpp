// SPDX-License-Identifier: Apache-2.0
// The part of a syslog line between the priority and the message.
//
// In a Cisco line, a tag such as %SYS-5-CONFIG_I is the `app_name`, and the message counter goes to `structured_data.meta.sequenceId`. A *
// before the time marks an unsynchronized clock, and sets `structured_data.timeQuality.isSynced` to "0".
#pragma once

#include "core/base/result.hpp"
#include "runtime/transform/parsers/scanner.hpp"

namespace sluice::transform {

struct SyslogHeader {
  std::string_view time{}, hostname{}, app_name{}, proc_id{}, msg_id{};
  Value structured_data{};
};

// Whether a host name follows the time. Syslog daemons always write one to a file, but many senders omit it.
enum class SyslogHost : std::uint8_t { kAbsent, kOptional, kExpected };

// Reads a header of RFC 3164 or one of its dialects. A word that does not look like a part of the header stays in `line`.
// Fails, and consumes nothing, if there is no time.
[[nodiscard]] Result<SyslogHeader> read_bsd_header(Scanner& line, SyslogHost host, Arena& arena);

}  // namespace sluice::transform
