// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <array>
#include <sluice/time/time_parser.hpp>

#include "core/base/parse_number.hpp"
#include "runtime/transform/parsers/parsers.hpp"
#include "runtime/transform/parsers/scanner.hpp"
#include "runtime/transform/parsers/syslog_header.hpp"

namespace sluice::transform {
namespace {

constexpr std::array<std::string_view, 8> kSyslogSeverities{"emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"};
constexpr std::array<std::string_view, 24> kSyslogFacilities{
    "kern", "user",  "mail",  "daemon", "auth",   "syslog", "lpr",    "news",   "uucp",   "cron",   "authpriv", "ftp",
    "ntp",  "audit", "alert", "clock",  "local0", "local1", "local2", "local3", "local4", "local5", "local6",   "local7"};

std::unexpected<Error> syslog_expected(std::string_view what) {
  return fail(Errc::kDecode, fmt::format("invalid syslog line: expected {}", what));
}

Result<Value> read_structured_data(Scanner& in, Arena& arena) {
  if (in.take("-")) return Value();
  Value elements = Value::object();
  while (in.take("[")) {
    const std::string_view id = in.until(" ]");
    Value parameters = Value::object();
    while (in.take(" ")) {
      const std::string_view name = in.until("= ]");
      const auto value = in.take("=") ? in.quoted() : std::nullopt;
      if (!value) return syslog_expected("name=\"value\" in the structured data");
      parameters.append(arena, name, Value::string(unescape(*value, "\"\\]", arena)));
    }
    if (id.empty() || !in.take("]")) return syslog_expected("[id ...] in the structured data");
    group_repeated(parameters, arena);
    elements.append(arena, id, parameters);
  }
  if (elements.fields().empty()) return syslog_expected("structured data or '-'");
  group_repeated(elements, arena);
  return elements;
}

// Consumes nothing if it fails.
Result<SyslogHeader> read_rfc5424_header(Scanner& line, Arena& arena) {
  Scanner in = line;
  in.take("1 ");
  SyslogHeader header;
  for (auto* const part : {&header.time, &header.hostname, &header.app_name, &header.proc_id, &header.msg_id}) *part = in.word();
  if (header.time != "-" && !parse_rfc3339_time(header.time)) return syslog_expected("an RFC 3339 timestamp");
  Scanner message = in;
  auto data = read_structured_data(message, arena);
  if (data && !message.take(" ") && !message.rest.empty()) data = syslog_expected("a space before the message");
  // Heroku omits the structured data, and Check Point has its own form. A "-" before it shows that the header is otherwise complete.
  if (!data && header.msg_id != "-") return fail(data.error());
  header.structured_data = data.value_or(Value());
  line = data ? message : in;
  line.take("\xEF\xBB\xBF");
  return header;
}

}  // namespace

Result<Value> parse_syslog(std::string_view line, Arena& arena, bool has_hostname) {
  Scanner in{line};
  std::optional<std::size_t> priority;
  if (in.take("<")) {
    priority = parse_number<std::size_t>(in.until(">"));
    if (!priority || *priority > 191 || !in.take(">")) return syslog_expected("a priority from <0> to <191>");
  }
  const SyslogHost host = !has_hostname ? SyslogHost::kAbsent : priority ? SyslogHost::kOptional : SyslogHost::kExpected;
  const auto header = in.rest.starts_with("1 ") ? read_rfc5424_header(in, arena) : read_bsd_header(in, host, arena);
  // RFC 3164, 4.3.2: without a valid header, everything after the priority is the message.
  if (!header && !priority) return fail(header.error());
  const SyslogHeader parts = header.value_or(SyslogHeader());
  Value parsed = Value::object();
  parsed.append(arena, "facility", priority ? Value::string(kSyslogFacilities.at(*priority / 8)) : Value());
  parsed.append(arena, "severity", priority ? Value::string(kSyslogSeverities.at(*priority % 8)) : Value());
  parsed.append(arena, "time", string_or_null(parts.time));
  parsed.append(arena, "hostname", string_or_null(parts.hostname));
  parsed.append(arena, "app_name", string_or_null(parts.app_name));
  parsed.append(arena, "proc_id", string_or_null(parts.proc_id));
  parsed.append(arena, "msg_id", string_or_null(parts.msg_id));
  parsed.append(arena, "structured_data", parts.structured_data);
  parsed.append(arena, "message", Value::string(in.rest));
  return parsed;
}

}  // namespace sluice::transform
