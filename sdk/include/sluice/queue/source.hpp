// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <sluice/queue/settings.hpp>
#include <sluice/source.hpp>

namespace sluice {

struct QueueMessage {
  std::optional<std::string> key{};
  std::optional<std::string> payload{};
  std::vector<std::pair<std::string, std::string>> headers{};
  std::int64_t timestamp_us = 0;
  MessageFormat format = MessageFormat::kRaw;
  std::string receipt{};  // identifies the message to QueueSource::acknowledge
  std::string problem{};  // if set, the message becomes a dead letter with this reason, and is then acknowledged
};

// Base of a source whose broker redelivers messages until they are acknowledged. It keeps fetched messages until the log has them, and only
// then acknowledges them. If a hook throws, it disconnects, emits the messages that it still holds, and connects again. A message is never
// acknowledged on another connection than the one that fetched it. [worker]
class QueueSource : public Source {
 public:
  // Runs the connectivity check. A source that sets its own state reads it in an override, and passes none.
  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) final;
  void pause() final { close(); }
  void close() final;

 protected:
  QueueSource(Context& context, const RetryPolicy& connect_policy) : context_(context), connect_policy_(connect_policy) {}
  [[nodiscard]] Context& context() const { return context_; }

  // Where to create a missing group or consumer. Only the first start may skip messages: later, the broker has lost the position.
  [[nodiscard]] QueueStart start_position(QueueStart configured) const { return has_started_ ? QueueStart::kEarliest : configured; }

  // The subclass's part of the state: restore gets the result of the last stored save. Messages that are fetched but not emitted are not
  // in the log when that state is.
  virtual void restore(std::string_view /*saved*/) {}
  [[nodiscard]] virtual std::string save() const { return {}; }

  virtual void connect() = 0;
  // Also called without a connection.
  virtual void disconnect() noexcept = 0;
  // Appends about `count` messages at most. Waits up to `wait` for the first.
  virtual void fetch(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) = 0;
  virtual void acknowledge(std::span<const QueueMessage> messages) = 0;

 private:
  static constexpr std::uint64_t kFirstFetchCount = 16;

  void refill(const PollRequest& request);

  Context& context_;
  RetryPolicy connect_policy_;
  bool has_started_ = false;
  bool connected_ = false;
  bool drained_broker_ = false;
  bool backlog_ = false;  // the last fetch was full
  std::uint64_t fetch_count_ = kFirstFetchCount;
  std::vector<QueueMessage> messages_;  // fetched, and not yet in the log
  std::size_t emitted_ = 0;             // length of the prefix of messages_ that is in flight
  std::deque<std::size_t> batch_sizes_;
};

}  // namespace sluice
