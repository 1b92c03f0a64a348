// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/parsers/syslog_header.hpp"

#include <arpa/inet.h>

#include <array>
#include <cctype>

#include "runtime/transform/pattern.hpp"

namespace sluice::transform {
namespace {

constexpr std::size_t kSyslogNameBytesMax = 255;

// The length of the match at the front of `text`, or 0.
std::size_t matched_prefix(const RE2& pattern, std::string_view text) {
  re2::StringPiece match;
  return pattern.Match(for_re2(text), 0, text.size(), RE2::ANCHOR_START, &match, 1) ? match.size() : 0;
}

// True for a name of ASCII letters, digits and `others`. With `any_script`, also of characters beyond ASCII.
bool is_syslog_name(std::string_view word, std::string_view others, bool any_script) {
  const auto allowed = [&](unsigned char c) {
    return c >= 0x80 ? any_script : std::isalnum(c) != 0 || others.contains(static_cast<char>(c));
  };
  return !word.empty() && word.size() <= kSyslogNameBytesMax && std::ranges::all_of(word, allowed);
}

bool is_syslog_number(std::string_view word) {
  return !word.empty() && word.find_first_not_of("0123456789") == std::string_view::npos;
}

bool is_ipv6_host(std::string_view word) {
  in6_addr address{};
  return word.contains(':') && is_syslog_name(word, ":.%_-", false) &&
         ::inet_pton(AF_INET6, std::string(Scanner{word}.until("%")).c_str(), &address) == 1;
}

// `app:text` has a tag, but a URL, an address, a time, a Windows path and a CEF or LEEF event do not.
bool is_tag_without_space(std::string_view name, std::string_view after) {
  return std::isalpha(static_cast<unsigned char>(name.front())) != 0 && name.find_first_not_of("0123456789abcdefABCDEF") != name.npos &&
         !std::string_view("/\\:0123456789").contains(after.front());
}

// Reads `name:`, `name[pid]:` or `name[pid]`. Consumes nothing if there is no tag.
bool take_syslog_tag(Scanner& line, SyslogHeader& header) {
  Scanner in = line;
  in.skip_blanks();
  const std::string_view word = Scanner(in).word();
  // A name can contain a colon, as Juniper's `system:rpd[7]:` does.
  const bool whole_word = word.ends_with(':') && !word.contains('[');
  const std::string_view name = whole_word ? in.first(word.size() - 1) : in.until(word.ends_with("]:") ? "[" : "[: ");
  if (!is_syslog_name(name, "._-/%@()+,:#$*~&!", true)) return false;
  if (const std::string_view format = Scanner{name}.until(":"); format == "CEF" || format == "LEEF") return false;
  std::string_view process;
  if (in.take("[")) {
    process = in.until("] ");
    if (!in.take("]") || (!in.take(":") && !is_syslog_number(process))) return false;
  } else if (!in.take(":") || (!whole_word && (in.rest.empty() || !is_tag_without_space(name, in.rest)))) {
    return false;
  }
  in.take(" ");
  header.app_name = name;
  header.proc_id = process;
  line = in;
  return true;
}

bool is_at_syslog_tag(Scanner in) {
  SyslogHeader unused;
  return take_syslog_tag(in, unused);
}

// Without a tag, nothing marks the end of the header. "Connection closed" is then text, and "web1 closed" has a host name.
bool starts_like_a_sentence(std::string_view text) {
  static const RE2 kSentence("[A-Z][a-z]+ [a-z]+(?:[ ,.]|$)|last message repeated");
  return matched_prefix(kSentence, text) > 0;
}

// An application's own log has its level after the time.
bool is_log_level(std::string_view word) {
  constexpr std::array<std::string_view, 10> kLevels{"TRACE",   "DEBUG", "INFO",     "NOTICE", "WARN",
                                                     "WARNING", "ERROR", "CRITICAL", "SEVERE", "FATAL"};
  return std::ranges::find(kLevels, word) != kLevels.end();
}

void take_syslog_host(Scanner& line, SyslogHost host, SyslogHeader& header) {
  Scanner in = line;
  const std::string_view word = in.word();
  const bool has_tag = is_at_syslog_tag(in);
  // A relay writes `source@host` or `host/relay`.
  const bool fits = is_syslog_name(word, has_tag ? "._-@/" : "._-", has_tag) || word == "(none)" || is_ipv6_host(word);
  if (!fits || is_log_level(word) || (word != "-" && word.find_first_not_of("._-@/") == std::string_view::npos)) return;
  if (host == SyslogHost::kOptional && !has_tag && (word.size() == line.rest.size() || starts_like_a_sentence(line.rest))) return;
  header.hostname = word;
  line = in;
  // A relay on the sending machine repeats the name.
  if (in.word() == word && is_at_syslog_tag(in)) line = in;
}

// `after` follows the word. An abbreviation that is also a likely host name counts only if another host name follows.
bool is_syslog_zone(std::string_view word, Scanner after) {
  static const RE2 kZone(R"(UTC|GMT|[+-]\d\d:?\d\d|[ECMPHAN][SD]T|AK[SD]T|[CEM]ES?T|BST|IST|IDT|MSK|JST|KST|HKT|SGT|PKT|WIB|SAST|BRT|)"
                         R"(A[ECW][SD]T|NZ[SD]T)");
  static const RE2 kZoneOrHost("WES?T|[CEW]AT|ART|ICT|PHT|TRT|GST|CLS?T");
  if (RE2::FullMatch(for_re2(word), kZone)) return true;
  return RE2::FullMatch(for_re2(word), kZoneOrHost) && after.take(" ") && is_syslog_name(after.word(), "._-", false) &&
         is_at_syslog_tag(after);
}

// Reads the time, with a year and a zone that follow it. Cisco devices end it with a colon, and the operator names their zone.
std::string_view take_syslog_time(Scanner& in, bool is_cisco) {
  static const RE2 kTime(R"((?:\d{4} [A-Z][a-z]{2} +\d\d?|[A-Z][a-z]{2} +\d\d?(?: \d{4})?) +\d\d?:\d\d:\d\d(?:\.\d+)?|)"
                         R"(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d(?::?\d\d)?)?)");
  static const RE2 kSuffix(R"( (?:[+-]\d\d:?\d\d|[A-Za-z]+|(?:19|20)\d\d))");
  const auto at_end = [](std::string_view rest) { return rest.empty() || rest == ":" || rest.starts_with(' ') || rest.starts_with(": "); };
  const std::string_view start = in.rest;
  const std::string_view clock = in.first(matched_prefix(kTime, start));
  if (clock.empty() || !at_end(in.rest)) return {};
  bool has_year = is_syslog_number(clock.substr(0, 4)) || is_syslog_number(clock.substr(clock.rfind(' ') - 4, 4));
  for (bool has_zone = false;;) {
    Scanner next = in;
    const std::string_view word = trim_blanks(next.first(matched_prefix(kSuffix, next.rest)));
    if (word.empty() || !at_end(next.rest)) break;
    const bool is_year = is_syslog_number(word);
    if (!is_year && !is_syslog_zone(word, next) && !(is_cisco && next.rest.starts_with(": %"))) break;
    if (std::exchange(is_year ? has_year : has_zone, true)) break;
    in = next;
  }
  return start.substr(0, start.size() - in.rest.size());
}

// Reads `[syslog@9 s_sn="1" s_id ="x"]: `, which IOS adds for a session id or a counter per server.
bool take_cisco_element(Scanner& line, Value& data, Arena& arena) {
  Scanner in = line;
  if (!data.fields().empty() || !in.take("[syslog@9")) return false;
  Value parameters = Value::object();
  while (in.take(" ")) {
    const std::string_view name = trim_blanks(in.until("=]"));
    const auto value = in.take("=") ? in.quoted() : std::nullopt;
    if (!value) return false;
    parameters.append(arena, name, Value::string(*value));
  }
  if (!in.take("]: ")) return false;
  group_repeated(parameters, arena);
  data.append(arena, "syslog@9", parameters);
  line = in;
  return true;
}

// Reads what Cisco IOS and NX-OS put before the time: `counter: host: sequence: *`, each part optional. The numbers and the mark of an
// unsynchronized clock get their names from RFC 5424, section 7.
void take_cisco_prefix(Scanner& in, SyslogHeader& header, Arena& arena) {
  in.take(": ");
  Value meta = Value::object();
  Value data = Value::object();
  for (int part = 0; part < 4; ++part) {
    if (take_cisco_element(in, data, arena)) continue;
    Scanner next = in;
    const std::string_view word = next.until(": ");
    if (!next.take(": ")) break;
    if (is_syslog_number(word)) {
      meta.append(arena, "sequenceId", Value::string(word));
    } else if (header.hostname.empty() && is_syslog_name(word, "._-", false)) {
      header.hostname = word;
    } else {
      break;
    }
    in = next;
  }
  group_repeated(meta, arena);
  if (!meta.fields().empty()) data.append(arena, "meta", meta);
  if (in.take("*") || in.take(".")) {
    Value quality = Value::object();
    quality.append(arena, "isSynced", Value::string("0"));
    data.append(arena, "timeQuality", quality);
  }
  if (!data.fields().empty()) header.structured_data = data;
}

}  // namespace

Result<SyslogHeader> read_bsd_header(Scanner& line, SyslogHost host, Arena& arena) {
  Scanner in = line;
  in.skip_blanks();
  SyslogHeader header;
  const std::size_t before_prefix = in.rest.size();
  take_cisco_prefix(in, header, arena);
  const bool is_cisco = in.rest.size() < before_prefix;
  header.time = take_syslog_time(in, is_cisco);
  const bool ends_with_colon = in.take(":");
  // In "backup: 2026-03-01 12:00:00 done", the first word is no host name.
  if (header.time.empty() || (!header.hostname.empty() && !ends_with_colon))
    return fail(Errc::kDecode, "invalid syslog line: expected a timestamp such as \"Mar  1 12:30:45\"");
  in.skip_blanks();
  if (!ends_with_colon && host != SyslogHost::kAbsent) take_syslog_host(in, host, header);
  // Cisco ASA writes `host : %ASA-4-106023: text`.
  if (in.rest.starts_with(": %")) in.take(": ");
  take_syslog_tag(in, header);
  line = in;
  return header;
}

}  // namespace sluice::transform
