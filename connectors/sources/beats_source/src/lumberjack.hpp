// SPDX-License-Identifier: Apache-2.0
// Version 2 of the Lumberjack protocol. A frame is the byte '2', a type and big-endian 32-bit numbers:
//
//   W count                   starts a window of that many events
//   J sequence size bytes     an event in JSON
//   C size bytes              whole J frames, compressed with zlib
//   A sequence                from the receiver: the window is stored up to this event; 0 means "still working"
#pragma once

#include <sluice/listener/session.hpp>

namespace sluice::beats_source {

[[nodiscard]] std::string acknowledgement_of(std::uint32_t sequence);

// Removes the first event from the bytes of a window, and returns its JSON.
[[nodiscard]] std::string_view take_event(std::string_view& window);

// Makes a listeners::Frame of each complete window. An unfinished window is dropped, because its sender repeats it.
class LumberjackSession final : public listeners::Session {
 public:
  // The limit applies to a window, both as it is sent and inflated.
  explicit LumberjackSession(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  void feed(std::string_view bytes, listeners::Frames& out) override;
  [[nodiscard]] std::size_t unfinished_bytes() const override { return input_.size() + window_.size(); }

 private:
  // Returns the size of the first frame, or 0 if it is incomplete.
  [[nodiscard]] std::size_t frame_size(std::string_view input) const;
  void accept(std::string_view frame, listeners::Frames& out);
  void accept_compressed(std::string_view frame, listeners::Frames& out);

  const std::size_t max_bytes_;
  std::string input_;   // the start of a frame
  std::string window_;  // the J frames so far
  std::uint32_t missing_events_ = 0;
};

}  // namespace sluice::beats_source
