// SPDX-License-Identifier: Apache-2.0
// Parsers of log lines. Each takes one line of UTF-8 and returns an object that points into the line and the arena.
//
// In an access log, invalid UTF-8 and most control characters stay escaped.
#pragma once

#include "codec/value/value.hpp"
#include "core/base/result.hpp"

namespace sluice::transform {

[[nodiscard]] Result<Value> parse_logfmt(std::string_view line, Arena& arena);
// RFC 5424, RFC 3164 and its dialects, and the same without a priority, as syslog daemons write to files.
// Without `has_hostname`, the word after an RFC 3164 time is never a host name.
[[nodiscard]] Result<Value> parse_syslog(std::string_view line, Arena& arena, bool has_hostname = true);
// The common and combined formats of nginx and Apache.
[[nodiscard]] Result<Value> parse_access_log(std::string_view line, Arena& arena);
// CRI, or Docker's json-file.
[[nodiscard]] Result<Value> parse_container_log(std::string_view line, Arena& arena);

// The fields that those parsers yield, as descriptions. A field is `auto` if its type depends on the line, or if it can be absent.
inline constexpr std::string_view kSyslogColumns =
    "struct<facility:string,severity:string,time:auto,hostname:string,app_name:string,proc_id:string,msg_id:string,"
    "structured_data:auto,message:string>";
inline constexpr std::string_view kAccessLogColumns =
    "struct<remote_addr:string,remote_user:string,time:timestamptz,method:string,path:string,protocol:string,status:int64,bytes:int64,"
    "referer:string,user_agent:string,extra:auto>";
inline constexpr std::string_view kContainerLogColumns = "struct<time:timestamptz,stream:string,partial:boolean,message:string,attrs:auto>";

struct KeyValueSyntax {
  // What a word without a value separator is.
  enum class BareWords : std::uint8_t { kKey, kAppend, kFail };

  std::string_view field_separator = " ";  // neither separator is empty
  std::string_view value_separator = "=";
  std::string_view quotes = "\"'";
  BareWords bare_words = BareWords::kKey;
};
[[nodiscard]] Result<Value> parse_key_value(std::string_view line, const KeyValueSyntax& syntax, Arena& arena);

[[nodiscard]] inline std::string_view without_line_end(std::string_view line) {
  if (line.ends_with('\n')) line.remove_suffix(1);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

}  // namespace sluice::transform
