// SPDX-License-Identifier: Apache-2.0
// The interface between the socket loop and a wire format.
#pragma once

#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace sluice::listeners {

// A unit of input, which waits in this form until the log has stored all its records.
struct Frame {
  std::string bytes{};            // the encoded records; empty if there are none
  std::string acknowledgement{};  // sent once this frame and all earlier ones are stored
  std::string label{};            // defined by the wire format, as `flags` is
  std::uint8_t flags = 0;
  // Set by the socket loop.
  std::uint64_t connection = 0;
  std::string sender{};  // IP address

  friend bool operator==(const Frame&, const Frame&) = default;
};

using Frames = std::vector<Frame>;

// The stream cannot be read any further. The loop acknowledges the earlier frames, closes the connection and shows a warning.
class ProtocolError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// Divides the input of one connection, or one datagram, into frames. Its functions run on the loop's thread and append to `out`.
class Session {
 public:
  Session() = default;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  virtual ~Session() = default;

  // Throws ProtocolError, after which the session gets no further input.
  virtual void feed(std::string_view bytes, Frames& out) = 0;
  // Marks the end of the stream. `clean` is false if the connection broke or a stop cut it off. It must not throw.
  virtual void finish(bool /*clean*/, Frames& /*out*/) {}
  // Called about once per second with the time since the last input. It may throw as `feed` does.
  virtual void idle(std::chrono::nanoseconds /*silence*/, Frames& /*out*/) {}
  // The only call for a datagram. It must not throw.
  virtual void datagram(std::string_view bytes, Frames& out) {
    feed(bytes, out);
    finish(/*clean=*/true, out);
  }
  // The bytes that it holds of a frame. The loop limits their sum over all connections.
  [[nodiscard]] virtual std::size_t unfinished_bytes() const { return 0; }
  [[nodiscard]] std::string take_response() { return std::exchange(response_, {}); }

 protected:
  // Sends the bytes without waiting for the log, as in a handshake. The constructor may call it, and `feed`, also before it throws.
  void respond(std::string_view bytes) { response_ += bytes; }

 private:
  std::string response_;
};

}  // namespace sluice::listeners
