// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/json_document.hpp>

namespace sluice::nats {

// What the watch needs of a response to $JS.API.STREAM.INFO.
struct StreamState {
  std::string created{};
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::uint64_t holes = 0;               // removed messages between `first` and `last`
  std::vector<std::uint64_t> deleted{};  // their sequences, if the request asked for them
  std::uint64_t max_messages = 0;        // 0 = no limit
  bool has_other_limits = false;
  bool keeps_acknowledged = false;  // retention is "limits"

  [[nodiscard]] static StreamState parse(JsonValue info);
};

// What the watch needs of a response to $JS.API.CONSUMER.INFO.
struct ConsumerState {
  std::int64_t created_us = 0;
  std::uint64_t delivered = 0;  // the last stream sequence
  bool has_delivered = false;

  [[nodiscard]] static ConsumerState parse(JsonValue info);
  // True of a consumer that a deployment tool has just created together with its stream. A stream's creation time alone proves nothing,
  // because nats-server 2.9 replaces it with the time of the last update when it restarts.
  [[nodiscard]] bool is_unused_on(const StreamState& stream) const;
};

// Finds the messages that left a stream before they were delivered. It keeps its own position, because the server moves a consumer's past
// removed messages. No I/O.
class RemovalWatch {
 public:
  RemovalWatch(std::string stream, bool filtered) : stream_(std::move(stream)), filtered_(filtered) {}

  // These return a description of the loss, or nothing. `delivered` is the consumer's last stream sequence.
  [[nodiscard]] std::string connected(const StreamState& state, std::uint64_t delivered, bool consumer_is_new);
  // `state` is from after the pull. `sequences` is empty if the consumer had no message.
  [[nodiscard]] std::string pulled(const StreamState& state, std::span<const std::uint64_t> sequences, bool nothing_in_flight);
  // False if `sequences` continue without a jump, so that no StreamState is needed. The position then moves.
  [[nodiscard]] bool needs_state(std::span<const std::uint64_t> sequences);

  // With a filter, a jump proves nothing, so a review looks for removals among the unread messages. It does so only if the source was away
  // or is behind, because other subjects may be replaced all the time. Call it before a pull.
  [[nodiscard]] bool needs_review(const StreamState& state, bool was_away);
  [[nodiscard]] std::string review(const StreamState& state);

  // One line.
  [[nodiscard]] std::string encode() const;
  void restore(std::string_view line);

 private:
  [[nodiscard]] std::string describe(std::uint64_t first, std::uint64_t last) const;

  std::string stream_;
  bool filtered_;
  std::string created_;           // empty while the position is unknown
  std::uint64_t position_ = 0;    // no message up to this sequence is still to be delivered
  std::uint64_t known_last_ = 0;  // the stream's last sequence before the latest pull
  std::uint64_t last_at_review_ = 0;
  std::uint64_t reviewed_ = 0;  // removals up to this sequence were reported, or precede the first start
};

}  // namespace sluice::nats
