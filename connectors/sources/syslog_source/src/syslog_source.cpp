// SPDX-License-Identifier: Apache-2.0
#include "syslog_source.hpp"

#include <fmt/format.h>

#include <sluice/line_decoder.hpp>
#include <sluice/utf8.hpp>

namespace sluice::syslog_source {

namespace {

constexpr std::string_view kStateHeading = "syslog gaps\n";
// Stored with each batch of a drain. The final, empty poll replaces it.
constexpr std::string_view kDrainingHeading = "syslog draining\n";

}  // namespace

void SyslogSource::open(std::optional<std::string_view> state) {
  const bool drain_unfinished = state && state->starts_with(kDrainingHeading);
  if (state && !state->starts_with(kStateHeading) && !drain_unfinished) {
    throw FatalError("push_source.state", "another source has stored a state under this connector key",
                     {.hint = "Run `sluice state reset`."});
  }
  if (state) gaps_.restore(state->substr(state->find('\n') + 1));
  has_state_ = state.has_value();
  listener_.emplace(settings_, context_, inbox_, gaps_);
  // After the listener has started, so that repeated attempts to open count the gap once.
  if (drain_unfinished) gaps_.add("the last stop ended before the received messages were stored, so some may be lost");
  context_.log(LogLevel::kInfo, fmt::format("listening on {} port {}", settings_.address, settings_.port));
}

Format SyslogSource::decode(Message& message) const {
  if (is_utf8(message.text)) return Format::kText;
  // Truncation may have split the last character.
  for (std::size_t split = 1; message.truncated && split < 4 && split < message.text.size(); ++split) {
    if (!is_utf8({message.text.data(), message.text.size() - split})) continue;
    message.text.resize(message.text.size() - split);
    return Format::kText;
  }
  try {
    message.text = decode_text(message.text, settings_.fallback_encoding);
  } catch (const TextError&) {
    return Format::kRaw;
  }
  return is_utf8(message.text) ? Format::kText : Format::kRaw;
}

void SyslogSource::poll(const PollRequest& request, SourceWriter& writer) {
  const Header truncated("syslog.truncated", "true");
  if (request.draining && listener_) {
    listener_->finish();
    if (emitted_ == pending_.size()) inbox_.wait();
  }
  if (emitted_ == pending_.size()) inbox_.take_all(pending_);
  const bool drain_unfinished = request.draining && (!pending_.empty() || context_.cancelled());
  has_state_ = has_state_ || drain_unfinished;
  if (has_state_) writer.set_state(drain_unfinished ? kDrainingHeading : kStateHeading);
  std::string_view too_long_from;
  for (std::size_t i = emitted_; i < pending_.size(); ++i) {
    auto& [message, sender] = pending_[i];
    const Format format = decode(message);
    const std::span<const Header> headers(&truncated, message.truncated ? 1U : 0U);
    if (writer.append({.key = sender, .payload = message.text, .headers = headers, .format = format}) == AppendResult::kFull) break;
    if (message.too_long) too_long_from = sender;
  }
  if (!too_long_from.empty()) {
    context_.raise_condition({"syslog.truncated", "", Severity::kWarning,
                              fmt::format("messages longer than max_message_bytes ({}) were truncated, the last one from {}",
                                          format_size(settings_.max_message_bytes), too_long_from),
                              "Raise `max_message_bytes`. The truncated records have the header syslog.truncated."});
  }
  if (!writer.expects_result()) return;
  emitted_ += writer.handed_out();
  batch_sizes_.push_back(writer.handed_out());
}

void SyslogSource::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  // After a nack, the host also nacks every later batch before it polls again.
  const std::uint32_t size = batch_sizes_.front();
  batch_sizes_.pop_front();
  emitted_ -= size;
  if (result == BatchResult::kAcked) pending_.erase(pending_.begin(), pending_.begin() + size);
}

void SyslogSource::close() {
  listener_.reset();
  inbox_.take_all(pending_);
  if (!pending_.empty())
    context_.log(LogLevel::kWarn, fmt::format("{} received messages were not stored before the stop", pending_.size()));
}

}  // namespace sluice::syslog_source
