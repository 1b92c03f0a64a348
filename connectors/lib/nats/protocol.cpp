// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/nats/protocol.hpp"

#include <algorithm>
#include <charconv>

#include <sluice/outcome.hpp>
#include <sluice/utf8.hpp>

namespace sluice::nats {
namespace {

constexpr std::size_t kLineBytesMax = 1 << 20;
constexpr std::uint64_t kMessageBytesMax = 128 << 20;  // twice the largest max_payload that NATS documents

// Removes and returns the text before the next separator.
std::string_view take_until(std::string_view& text, std::string_view separator) {
  const std::string_view token = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), token.size() + separator.size()));
  return token;
}

std::string_view trim(std::string_view text) {
  while (text.starts_with(' ') || text.starts_with('\t')) text.remove_prefix(1);
  while (text.ends_with(' ') || text.ends_with('\t')) text.remove_suffix(1);
  return text;
}

[[noreturn]] void fail_protocol() {
  throw ConnectorError("nats.failed", "the server's response is not valid NATS protocol",
                       {.hint = "check that the address names the client port"});
}

std::uint64_t take_last_size(std::string_view& line) {
  const std::size_t space = line.rfind(' ');
  const auto size = parse_number(line.substr(space + 1));
  if (space == std::string_view::npos || !size || *size > kMessageBytesMax) fail_protocol();
  line = trim(line.substr(0, space));
  return *size;
}

}  // namespace

std::string_view Frame::status() const {
  std::string_view line = headers.substr(0, headers.find('\r'));
  take_until(line, " ");
  return trim(line);
}

std::optional<Frame> parse_frame(std::string_view input) {
  const std::size_t end = input.substr(0, kLineBytesMax).find("\r\n");
  if (end == std::string_view::npos) {
    if (input.size() >= kLineBytesMax) fail_protocol();
    return std::nullopt;
  }
  std::string_view line = trim(input.substr(0, end));
  const std::string_view verb = take_until(line, " ");
  const std::size_t start = end + 2;
  if (verb != "MSG" && verb != "HMSG") {
    using enum Frame::Kind;
    constexpr std::pair<std::string_view, Frame::Kind> kVerbs[] = {
        {"INFO", kInfo}, {"PING", kPing}, {"PONG", kPong}, {"+OK", kOk}, {"-ERR", kError}};
    for (const auto& [name, kind] : kVerbs) {
      if (verb == name) return Frame{.kind = kind, .size = start, .body = line};
    }
    fail_protocol();
  }
  // The arguments are: subject, subscription ID, [reply], [header size], total size.
  const std::uint64_t total = take_last_size(line);
  const std::uint64_t header_bytes = verb == "HMSG" ? take_last_size(line) : 0;
  if (header_bytes > total) fail_protocol();
  if (input.size() < start + total + 2) return std::nullopt;
  if (input.substr(start + total, 2) != "\r\n") fail_protocol();
  const std::string_view subject = take_until(line, " ");
  line = trim(line);
  take_until(line, " ");
  return Frame{.size = start + total + 2,
               .subject = subject,
               .reply = trim(line),
               .headers = input.substr(start, header_bytes),
               .body = input.substr(start + header_bytes, total - header_bytes)};
}

std::vector<std::pair<std::string, std::string>> parse_headers(std::string_view block) {
  std::vector<std::pair<std::string, std::string>> headers;
  take_until(block, "\r\n");
  while (!block.empty()) {
    std::string_view line = take_until(block, "\r\n");
    if (line.empty()) continue;
    const std::string_view name = take_until(line, ":");
    headers.emplace_back(name, trim(line));
  }
  return headers;
}

// The tokens are $JS.ACK.[domain.account.]stream.consumer.deliveries.sequence.consumer_sequence.nanoseconds.pending[.more].
std::optional<Delivery> parse_delivery(std::string_view reply) {
  if (!reply.starts_with("$JS.ACK.")) return std::nullopt;
  const bool has_domain = std::ranges::count(reply, '.') > 8;
  for (int skipped = has_domain ? 7 : 5; skipped > 0; --skipped) take_until(reply, ".");
  const auto sequence = parse_number(take_until(reply, "."));
  take_until(reply, ".");
  const auto nanoseconds = parse_number(take_until(reply, "."));
  return Delivery{sequence.value_or(0), static_cast<std::int64_t>(nanoseconds.value_or(0) / 1000)};
}

std::optional<std::uint64_t> parse_number(std::string_view digits) {
  std::uint64_t value = 0;
  const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (parsed.ec != std::errc() || parsed.ptr != digits.data() + digits.size()) return std::nullopt;
  return value;
}

bool is_subject(std::string_view text, bool allow_wildcards) {
  if (text.empty() || text.size() > kSubjectBytesMax || text.ends_with('.') || !is_utf8(text)) return false;
  while (!text.empty()) {
    const std::string_view token = take_until(text, ".");
    if (allow_wildcards && (token == "*" || (token == ">" && text.empty()))) continue;
    if (token.empty() || token == "*" || token == ">") return false;
    if (std::ranges::any_of(token, [](unsigned char c) { return c <= ' ' || c == 0x7f; })) return false;
  }
  return true;
}

}  // namespace sluice::nats
