// SPDX-License-Identifier: Apache-2.0
// Decoded frames encode back to the input, whatever the read-ahead capacity (byte 0) and socket read size (byte 1).
#include <algorithm>

#include "core/bus/frame.hpp"
#include "core/bus/read_ahead.hpp"

namespace sluice::bus {
namespace {

ByteVector decode_and_encode(Bytes stream, std::size_t capacity, std::size_t read_size) {
  ReadAhead input([&](MutableBytes into) -> Result<std::size_t> {
    const std::size_t count = std::min({into.size(), stream.size(), read_size});
    std::ranges::copy(stream.first(count), into.begin());
    stream = stream.subspan(count);
    return count;
  });
  input.set_capacity(capacity);
  FrameDecoder decoder(1U << 16);
  ByteVector encoded;
  while (const std::size_t count = input.read(decoder.destination()).value()) {
    const auto decoded = decoder.advance(count);
    if (!decoded) break;
    if (const auto& frame = *decoded) {
      ByteWriter(encoded).put_bytes(encode_frame_header(frame->kind, frame->type, frame->body.size()));
      ByteWriter(encoded).put_bytes(frame->body);
    }
  }
  return encoded;
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2) return 0;
  const Bytes stream = std::as_bytes(std::span(data, size)).subspan(2);
  const ByteVector unbuffered = decode_and_encode(stream, 0, size);
  SLUICE_ASSERT(as_text(stream).starts_with(as_text(unbuffered)));
  SLUICE_ASSERT(decode_and_encode(stream, data[0], data[1] + 1U) == unbuffered);
  return 0;
}

}  // namespace sluice::bus
