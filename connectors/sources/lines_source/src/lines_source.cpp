// SPDX-License-Identifier: Apache-2.0
#include "lines_source.hpp"

#include <sluice/utf8.hpp>

#include "line_session.hpp"

namespace sluice::lines_source {

using listeners::Protocol;

void Multiline::bind(Binding<Multiline>& b) {
  b.optional<std::string>("start_pattern", &Multiline::start_pattern, "", {.min = 0, .max = 4096},
                          "Regular expression (RE2). A matching line starts a record; other lines join the connection's previous record.");
  b.optional<std::string>("continue_pattern", &Multiline::continue_pattern, "", {.min = 0, .max = 4096},
                          "Alternative to start_pattern. A matching line joins the previous record.");
  b.optional<Duration>("timeout", &Multiline::timeout, std::chrono::seconds(5), {Duration(1), std::chrono::hours(24)},
                       "The last record is delivered once the connection has been silent for this long.");
  b.optional<std::uint32_t>("max_lines", &Multiline::max_lines, 1000, {1, 1'000'000},
                            "Maximum lines per record. Further lines start a new record, with a warning.");
}

void Settings::bind(Binding<Settings>& b) {
  bind_address(b);
  b.required<std::uint16_t>("port", &Settings::port, {1, 65'535}, "Port to listen on.");
  b.optional<Protocol>("protocol", &Settings::protocol, Protocol::kTcp, "Transports to accept. TLS requires `tcp`.");
  b.optional("max_line_bytes", &Settings::max_line_bytes, 1 * kMiB, {1 * kKiB, 8 * kMiB},
             "A longer line becomes a truncated dead letter. A longer multiline record continues in a new record, with a warning.");
  b.section("multiline", &Settings::multiline, "Joins related lines, such as a stack trace, into one record.");
  bind_limits(b, /*has_udp=*/true);
  bind_connections(b);
}

void Settings::validate() const {
  validate_listener();
  const readers::MultilineRule rule(multiline);
}

LinesSource::LinesSource(const Config& settings, Context& context)
    : Listener(settings,
               {.new_session = [limit = settings.max_line_bytes.bytes,
                                rule = readers::MultilineRule(settings.multiline)] { return std::make_unique<LineSession>(limit, rule); },
                .received_help = "Lines and multiline records read from the network.",
                .has_udp = true},
               context) {}

AppendResult LinesSource::emit(const listeners::Frame& frame, std::string_view& rest, listeners::EventWriter& writer) {
  const std::string_view text = std::exchange(rest, {});
  const SourceRecord record{.key = frame.sender, .payload = text, .format = is_utf8(text) ? Format::kText : Format::kRaw};
  if (frame.flags == kTooLong) return writer.reject(record, "the line is longer than max_line_bytes, and only its start was kept");
  if (frame.flags == kCutOff) return writer.reject(record, "the connection broke before the end of the line");
  const AppendResult result = writer.append(record);
  if (result != AppendResult::kFull && frame.flags == kSplit) split_from_ = frame.sender;
  return result;
}

void LinesSource::poll(const PollRequest& request, SourceWriter& writer) {
  split_from_.clear();
  Listener::poll(request, writer);
  if (split_from_.empty()) return;
  context().raise_condition({"lines.record_split", "", Severity::kWarning,
                             "multiline records exceeded a limit and were split, the last one from " + split_from_,
                             "Check the pattern, or raise `multiline.max_lines` and `max_line_bytes`."});
}

}  // namespace sluice::lines_source
