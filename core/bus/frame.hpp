// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "core/bus/bus.hpp"

namespace sluice::bus {

enum class FrameKind : std::uint8_t { kHello = 1, kDecision = 2, kKeepalive = 3, kData = 4 };

inline constexpr std::size_t kFrameHeaderBytes = 8;
inline constexpr std::size_t kWriteBatchBytes = 256U << 10;  // target size of one socket write
using FrameHeader = std::array<std::byte, kFrameHeaderBytes>;

struct Frame {
  FrameKind kind = FrameKind::kData;
  std::uint8_t type = 0;
  ByteVector body{};

  friend bool operator==(const Frame&, const Frame&) = default;
};

struct OutboundFrame {
  FrameKind kind = FrameKind::kData;
  std::uint8_t type = 0;
  ByteVector head{};
  SharedBytes body{};

  [[nodiscard]] std::size_t size() const { return head.size() + body.bytes.size(); }
};

[[nodiscard]] FrameHeader encode_frame_header(FrameKind kind, std::uint8_t type, std::size_t body_bytes);

// Splits a byte stream into frames. The caller reads into destination() and then calls advance(), so a large body needs no copy.
class FrameDecoder {
 public:
  explicit FrameDecoder(std::size_t body_bytes_max) : body_bytes_max_(body_bytes_max) {}

  // The missing part of the current header or body. Never empty.
  [[nodiscard]] MutableBytes destination();
  // Returns the frame that `count` more bytes complete. Errors, which end the stream: bus.bad_frame, bus.frame_too_large.
  [[nodiscard]] Result<std::optional<Frame>> advance(std::size_t count);

 private:
  [[nodiscard]] Result<Frame> allocate_frame() const;

  std::size_t body_bytes_max_;
  FrameHeader header_{};
  std::optional<Frame> frame_;  // set once the header is complete
  std::size_t filled_ = 0;
};

}  // namespace sluice::bus
