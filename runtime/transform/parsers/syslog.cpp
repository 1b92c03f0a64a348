// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <re2/re2.h>

#include <array>

#include "runtime/base/parse_number.hpp"
#include "runtime/transform/instant.hpp"
#include "runtime/transform/parsers/parsers.hpp"
#include "runtime/transform/parsers/scanner.hpp"

namespace sluice::transform {
namespace {

constexpr std::array<std::string_view, 8> kSyslogSeverities{"emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"};
constexpr std::array<std::string_view, 24> kSyslogFacilities{
    "kern", "user",  "mail",  "daemon", "auth",   "syslog", "lpr",    "news",   "uucp",   "cron",   "authpriv", "ftp",
    "ntp",  "audit", "alert", "clock",  "local0", "local1", "local2", "local3", "local4", "local5", "local6",   "local7"};

struct SyslogParts {
  std::string_view facility{}, severity{}, time{}, hostname{}, app_name{}, proc_id{}, msg_id{};
  Value structured_data{};
};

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

Result<void> read_rfc5424_header(Scanner& in, SyslogParts& parts, Arena& arena) {
  for (auto* const part : {&parts.time, &parts.hostname, &parts.app_name, &parts.proc_id, &parts.msg_id}) *part = in.word();
  if (parts.time != "-" && !TimeFormat("rfc3339").read(parts.time)) return syslog_expected("an RFC 3339 timestamp");
  SLUICE_TRY(parts.structured_data, read_structured_data(in, arena));
  if (!in.take(" ") && !in.rest.empty()) return syslog_expected("a space before the message");
  in.take("\xEF\xBB\xBF");
  return {};
}

Result<void> read_rfc3164_header(Scanner& in, SyslogParts& parts) {
  static const RE2 kTime(R"(([A-Z][a-z]{2} +\d\d? \d\d:\d\d:\d\d(?:\.\d+)?|\d{4}-\d\d-\d\dT\d\d:\d\d:\S+) )");
  re2::StringPiece time;
  if (!kTime.Match({in.rest.data(), in.rest.size()}, 0, in.rest.size(), RE2::ANCHOR_START, &time, 1)) {
    // RFC 3164, 4.3.2: without a valid timestamp, everything after the priority is the message.
    if (!parts.facility.empty()) return {};
    return syslog_expected("a timestamp such as \"Mar  1 12:30:45\"");
  }
  parts.time = in.first(time.size() - 1);
  in.skip_blanks();
  // Local senders omit the host name, and some senders omit the tag.
  const auto at_tag = [&in] { return Scanner(in).word().ends_with(':'); };
  if (!at_tag()) parts.hostname = in.word();
  if (!at_tag()) return {};
  Scanner tag{in.word()};
  tag.rest.remove_suffix(1);
  parts.app_name = tag.until("[");
  if (tag.take("[")) parts.proc_id = tag.until("]");
  return {};
}

}  // namespace

Result<Value> parse_syslog(std::string_view line, Arena& arena) {
  Scanner in{line};
  SyslogParts parts;
  if (in.take("<")) {
    const auto priority = parse_number<std::size_t>(in.until(">"));
    if (!priority || *priority > 191 || !in.take(">")) return syslog_expected("a priority from <0> to <191>");
    parts.facility = kSyslogFacilities.at(*priority / 8);
    parts.severity = kSyslogSeverities.at(*priority % 8);
  }
  SLUICE_CHECK(in.take("1 ") ? read_rfc5424_header(in, parts, arena) : read_rfc3164_header(in, parts));
  Value parsed = Value::object();
  parsed.append(arena, "facility", string_or_null(parts.facility));
  parsed.append(arena, "severity", string_or_null(parts.severity));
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
