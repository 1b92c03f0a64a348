// SPDX-License-Identifier: Apache-2.0
#include "core/bus/frame.hpp"

#include <utility>

#include <fmt/format.h>

namespace sluice::bus {

FrameHeader encode_frame_header(FrameKind kind, std::uint8_t type, std::size_t body_bytes) {
  FrameHeader header{};
  store_le(header.data(), narrow<std::uint32_t>(body_bytes));
  header[4] = std::byte{std::to_underlying(kind)};
  header[5] = std::byte{type};
  return header;
}

MutableBytes FrameDecoder::destination() {
  return (frame_ ? MutableBytes(frame_->body) : MutableBytes(header_)).subspan(filled_);
}

Result<std::optional<Frame>> FrameDecoder::advance(std::size_t count) {
  filled_ += count;
  if (!frame_) {
    if (filled_ < header_.size()) return std::nullopt;
    filled_ = 0;
    SLUICE_TRY(frame_, allocate_frame());
  }
  if (filled_ < frame_->body.size()) return std::nullopt;
  filled_ = 0;
  return std::exchange(frame_, std::nullopt);
}

Result<Frame> FrameDecoder::allocate_frame() const {
  const auto size = load_le<std::uint32_t>(header_.data());
  const FrameKind kind{std::to_integer<std::uint8_t>(header_[4])};
  const auto type = std::to_integer<std::uint8_t>(header_[5]);
  if (kind < FrameKind::kHello || kind > FrameKind::kData) {
    return fail(Errc::kBadFrame, fmt::format("the peer sent a frame of unknown kind {}", std::to_underlying(kind)));
  }
  if (load_le<std::uint16_t>(&header_[6]) != 0 || (kind != FrameKind::kData && type != 0) || (kind == FrameKind::kKeepalive && size != 0)) {
    return fail(Errc::kBadFrame, "the peer sent a frame whose reserved bytes are not zero");
  }
  if (size > body_bytes_max_) {
    return fail(Errc::kFrameTooLarge, fmt::format("the peer announced a frame of {} bytes; the limit is {}", size, body_bytes_max_));
  }
  return Frame{.kind = kind, .type = type, .body = ByteVector(size)};
}

}  // namespace sluice::bus
