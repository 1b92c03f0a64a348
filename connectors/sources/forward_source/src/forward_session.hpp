// SPDX-License-Identifier: Apache-2.0
// Fluentd's Forward protocol. A request is nil, which is a heartbeat, or one of these MessagePack arrays:
//
//   [tag, time, record, options?]
//   [tag, [entry...], options?]
//   [tag, bytes of entries, options?]     gzipped if the option `compressed` says so
//
// A request with the option `chunk` gets the response {"ack": chunk}.
#pragma once

#include <optional>

#include <sluice/listener/session.hpp>

#include "handshake.hpp"
#include "msgpack.hpp"

namespace sluice::forward_source {

// The flag of a frame with Fluent Bit's metrics or traces, which are not entries.
inline constexpr std::uint8_t kOtherSignal = 1;

// Makes a frame of each request. Its label is the tag, and its bytes are the entries, which are not yet validated.
class ForwardSession final : public listeners::Session {
 public:
  // The limit applies to a request, both as it is sent and inflated. With a handshake, no request is accepted before it.
  explicit ForwardSession(std::size_t max_bytes, std::optional<Handshake> handshake = std::nullopt);

  void feed(std::string_view bytes, listeners::Frames& out) override;
  void idle(std::chrono::nanoseconds silence, listeners::Frames& out) override;
  [[nodiscard]] std::size_t unfinished_bytes() const override { return input_.size(); }

 private:
  // Continues to scan the request at the front of `input`, and returns whether it is complete.
  [[nodiscard]] bool scan(std::string_view input);
  void check_start(const Token& token) const;
  void accept(std::string_view request, listeners::Frames& out);
  [[nodiscard]] listeners::Frame frame_of(std::string_view request) const;

  const std::size_t max_bytes_;
  std::optional<Handshake> handshake_;  // until it has succeeded
  std::string input_;                   // the start of a request
  std::size_t scanned_bytes_ = 0;
  std::uint64_t missing_values_ = 1;
};

}  // namespace sluice::forward_source
