// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/listener/source.hpp>
#include <sluice/plugin.hpp>

#include "framer.hpp"
#include "settings.hpp"

namespace sluice::syslog_source {

// A frame is one message.
class SyslogSource final : public listeners::Listener {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "syslog_source",
                                          .summary = "Receives syslog messages over UDP, TCP or TLS.",
                                          .max_batches_in_flight = 2,
                                          .node_local = true,
                                          .drains = true,
                                          .records = {.kind = RecordKind::kObjects}};

  SyslogSource(const Config& settings, Context& context);

  void poll(const PollRequest& request, SourceWriter& writer) override;

 private:
  [[nodiscard]] AppendResult emit(const listeners::Frame& frame, std::string_view& rest, listeners::EventWriter& writer) override;
  // Converts the text to UTF-8 if it can, and returns its format. The text may then refer to `converted_`.
  [[nodiscard]] Format decode(std::string_view& text, bool truncated);

  const std::string fallback_encoding_;
  const Size max_message_bytes_;
  std::string converted_;
  std::string too_long_from_;  // the sender of this poll's last message that exceeded the limit
};

}  // namespace sluice::syslog_source
