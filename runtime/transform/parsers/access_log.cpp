// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <charconv>
#include <sluice/utf8.hpp>

#include "core/base/parse_number.hpp"
#include "runtime/transform/instant.hpp"
#include "runtime/transform/parsers/parsers.hpp"
#include "runtime/transform/parsers/scanner.hpp"

namespace sluice::transform {
namespace {

std::unexpected<Error> access_log_expected(std::string_view what) {
  return fail(Errc::kDecode, fmt::format("invalid access log line: expected {}; use parse_regex for a custom log format", what));
}

// The bytes of the \xHH escapes at the front of `text`, up to the length of one character.
std::string leading_hex_escapes(std::string_view text) {
  std::string bytes;
  for (; bytes.size() < 4 && text.size() >= 4 && text.starts_with("\\x"); text.remove_prefix(4)) {
    unsigned char byte = 0;
    if (std::from_chars(text.data() + 2, text.data() + 4, byte, 16).ptr != text.data() + 4) break;
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

// nginx writes \xHH. Apache also writes \", \\, \n, \r and \t. Other control characters and bytes that are not UTF-8 stay escaped: they
// come from clients that do not speak HTTP, and many destinations refuse a NUL.
std::string_view unescape_access_text(std::string_view text, Arena& arena) {
  if (!text.contains('\\')) return text;
  constexpr std::string_view kLetters = "\"\\nrt";
  constexpr std::string_view kMeanings = "\"\\\n\r\t";
  std::string out;
  for (Scanner in{text}; !in.rest.empty();) {
    const std::string bytes = leading_hex_escapes(in.rest);
    const bool decodes = !bytes.empty() && (static_cast<unsigned char>(bytes[0]) >= ' ' || kMeanings.contains(bytes[0]));
    if (const std::size_t length = decodes ? utf8_character_bytes(bytes) : 0; length > 0) {
      out.append(bytes, 0, length);
      in.first(4 * length);
    } else if (in.rest.size() > 1 && in.rest[0] == '\\' && kLetters.contains(in.rest[1])) {
      out += kMeanings[kLetters.find(in.first(2)[1])];
    } else {
      out += in.first(1);
    }
  }
  return arena.copy(out);
}

// Servers also log requests that are not HTTP. Such a request goes into `path` whole.
void append_request(std::string_view request, Value& parsed, Arena& arena) {
  const std::size_t first = request.find(' ');
  const std::size_t last = request.rfind(" HTTP/");
  const bool is_http = last != std::string_view::npos && first < last;
  parsed.append(arena, "method", string_or_null(is_http ? request.substr(0, first) : ""));
  parsed.append(arena, "path", string_or_null(is_http ? request.substr(first + 1, last - first - 1) : request));
  parsed.append(arena, "protocol", string_or_null(is_http ? request.substr(last + 1) : ""));
}

}  // namespace

Result<Value> parse_access_log(std::string_view line, Arena& arena) {
  static const TimeFormat kLogTime("%d/%b/%Y:%T %z");
  static const TimeFormat kOutputTime("rfc3339");
  static const LocalTimeRules kRules;
  Scanner in{line};
  Value parsed = Value::object();
  parsed.append(arena, "remote_addr", string_or_null(in.word()));
  // Another word here means an extra column, such as a virtual host, which would shift the client's address out of remote_addr.
  if (in.word() != "-") return access_log_expected("'-' after the client address");
  // A client chooses its user name, which may contain spaces and brackets but no bare quote.
  const std::string_view user = in.first(in.rest.rfind(" [", in.rest.find("] \"")));
  parsed.append(arena, "remote_user", string_or_null(unescape_access_text(user, arena)));
  in.take(" [");
  const auto time = kLogTime.try_read(in.until("]"), kRules, /*reference=*/0).value_or(std::nullopt);
  if (!time || !in.take("] ")) return access_log_expected("a time such as [01/Mar/2026:12:30:45 +0000]");
  parsed.append(arena, "time", kOutputTime.write(*time, arena, kRules.zone));
  const auto request = in.quoted();
  if (!request || !in.take(" ")) return access_log_expected("a quoted request");
  append_request(unescape_access_text(*request, arena), parsed, arena);
  for (const std::string_view name : {"status", "bytes"}) {
    const std::string_view word = in.word();
    const auto number = parse_number<std::uint64_t>(word);
    if (!number && word != "-") return access_log_expected("a status code and a size after the request");
    parsed.append(arena, name, number ? Value::unsigned_integer(arena, *number) : Value());
  }
  for (const std::string_view name : {"referer", "user_agent"}) {
    const auto text = in.quoted();
    if (!text && in.rest.starts_with('"')) return access_log_expected("a closing quote");
    parsed.append(arena, name, string_or_null(unescape_access_text(text.value_or(""), arena)));
    in.skip_blanks();
  }
  if (!in.rest.empty()) parsed.append(arena, "extra", Value::string(in.rest));
  return parsed;
}

}  // namespace sluice::transform
