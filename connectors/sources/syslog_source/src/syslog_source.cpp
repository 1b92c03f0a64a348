// SPDX-License-Identifier: Apache-2.0
#include "syslog_source.hpp"

#include <fmt/format.h>

#include <sluice/line_decoder.hpp>
#include <sluice/utf8.hpp>

namespace sluice::syslog_source {

namespace {

using listeners::Frames;

constexpr unsigned kTruncated = 1;
constexpr unsigned kTooLong = 2;

class SyslogSession final : public listeners::Session {
 public:
  explicit SyslogSession(std::size_t max_message_bytes) : framer_(max_message_bytes) {}

  void feed(std::string_view bytes, Frames& out) override {
    framer_.feed(bytes, messages_);
    move_to(out);
  }
  void finish(bool clean, Frames& out) override {
    framer_.finish(clean, messages_);
    move_to(out);
  }
  void datagram(std::string_view bytes, Frames& out) override {
    framer_.datagram(bytes, messages_);
    move_to(out);
  }

 private:
  void move_to(Frames& out) {
    for (Message& message : messages_) {
      const auto flags = static_cast<std::uint8_t>((message.truncated ? kTruncated : 0) | (message.too_long ? kTooLong : 0));
      out.push_back({.bytes = std::move(message.text), .flags = flags});
    }
    messages_.clear();
  }

  Framer framer_;
  std::vector<Message> messages_;
};

}  // namespace

SyslogSource::SyslogSource(const Config& settings, Context& context)
    : Listener(settings,
               {.new_session = [limit = settings.max_message_bytes.bytes] { return std::make_unique<SyslogSession>(limit); },
                .received_help = "Syslog messages read from the network.",
                .prefix = "syslog",
                .has_udp = true},
               context),
      fallback_encoding_(settings.fallback_encoding),
      max_message_bytes_(settings.max_message_bytes) {}

Format SyslogSource::decode(std::string_view& text, bool truncated) {
  if (is_utf8(text)) return Format::kText;
  // Truncation may have split the last character.
  for (std::size_t split = 1; truncated && split < 4 && split < text.size(); ++split) {
    if (!is_utf8(text.substr(0, text.size() - split))) continue;
    text.remove_suffix(split);
    return Format::kText;
  }
  try {
    text = converted_ = decode_text(text, fallback_encoding_);
  } catch (const TextError&) {
    return Format::kRaw;
  }
  return is_utf8(text) ? Format::kText : Format::kRaw;
}

AppendResult SyslogSource::emit(const listeners::Frame& frame, std::string_view& rest, listeners::EventWriter& writer) {
  const Header header("syslog.truncated", "true");
  const bool truncated = (frame.flags & kTruncated) != 0;
  std::string_view text = std::exchange(rest, {});
  const Format format = decode(text, truncated);
  const AppendResult result =
      writer.append({.key = frame.sender, .payload = text, .headers = {&header, truncated ? 1U : 0U}, .format = format});
  if (result != AppendResult::kFull && (frame.flags & kTooLong) != 0) too_long_from_ = frame.sender;
  return result;
}

void SyslogSource::poll(const PollRequest& request, SourceWriter& writer) {
  too_long_from_.clear();
  Listener::poll(request, writer);
  if (too_long_from_.empty()) return;
  context().raise_condition({"syslog.truncated", "", Severity::kWarning,
                             fmt::format("messages longer than max_message_bytes ({}) were truncated, the last one from {}",
                                         format_size(max_message_bytes_), too_long_from_),
                             "Raise `max_message_bytes`. The truncated records have the header syslog.truncated."});
}

}  // namespace sluice::syslog_source
