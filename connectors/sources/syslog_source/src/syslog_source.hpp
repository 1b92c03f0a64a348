// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <optional>

#include <sluice/plugin.hpp>

#include "listener.hpp"

namespace sluice::syslog_source {

// Keeps each message until the log acknowledges it. PushSource does not fit, because a syslog sender cannot be asked to send again.
class SyslogSource final : public Source {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "syslog_source",
                                          .summary = "Receives syslog messages over UDP, TCP or TLS.",
                                          .max_batches_in_flight = 2,
                                          .node_local = true,
                                          .drains = true,
                                          .records = {.kind = RecordKind::kObjects}};

  SyslogSource(Config settings, Context& context) : settings_(std::move(settings)), context_(context) {}

  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) override;
  void close() override;

 private:
  // Converts the message to UTF-8 if it can, and returns its format.
  [[nodiscard]] Format decode(Message& message) const;

  const Settings settings_;
  Context& context_;
  Inbox inbox_{context_, settings_.queue_bytes.bytes};
  GapReport gaps_{context_, settings_, "syslog.dropped",
                  "for UDP, raise net.core.rmem_max and queue_bytes; for a stop, check shutdown_deadline and the lag"};
  bool has_state_ = false;
  std::deque<Received> pending_;
  std::size_t emitted_ = 0;  // the prefix of `pending_` that is in flight
  std::deque<std::uint32_t> batch_sizes_;
  std::optional<Listener> listener_;
};

}  // namespace sluice::syslog_source
