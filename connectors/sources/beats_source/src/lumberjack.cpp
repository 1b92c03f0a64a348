// SPDX-License-Identifier: Apache-2.0
#include "lumberjack.hpp"

#include <fmt/format.h>
#include <zlib.h>

#include <array>
#include <memory>
#include <new>
#include <utility>

#include <sluice/size.hpp>

namespace sluice::beats_source {
namespace {

using listeners::ProtocolError;

constexpr std::size_t kShortHeader = 6;
constexpr std::size_t kEventHeader = 10;

std::uint32_t number_at(std::string_view bytes, std::size_t at) {
  std::uint32_t number = 0;
  for (const char byte : bytes.substr(at, 4)) number = number << 8U | static_cast<unsigned char>(byte);
  return number;
}

[[noreturn]] void throw_too_large(std::size_t max_bytes) {
  throw ProtocolError(fmt::format("a batch is larger than max_message_bytes ({}); raise it, or lower the sender's bulk_max_size",
                                  format_size(Size{max_bytes})));
}

std::string inflated(std::string_view compressed, std::size_t max_bytes) {
  z_stream stream{};
  if (inflateInit(&stream) != Z_OK) throw std::bad_alloc();
  const std::unique_ptr<z_stream, decltype(&inflateEnd)> owner(&stream, inflateEnd);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(compressed.data()));
  stream.avail_in = static_cast<uInt>(compressed.size());
  std::string out;
  std::array<char, 16'384> part{};
  for (int status = Z_OK; status != Z_STREAM_END;) {
    stream.next_out = reinterpret_cast<Bytef*>(part.data());
    stream.avail_out = static_cast<uInt>(part.size());
    status = inflate(&stream, Z_NO_FLUSH);
    if (status != Z_OK && (status != Z_STREAM_END || stream.avail_in > 0)) throw ProtocolError("a compressed frame is corrupt");
    if (stream.total_out > max_bytes) throw_too_large(max_bytes);
    out.append(part.data(), part.size() - stream.avail_out);
  }
  return out;
}

}  // namespace

std::string acknowledgement_of(std::uint32_t sequence) {
  std::string frame = "2A";
  for (const unsigned shift : {24U, 16U, 8U, 0U}) frame += static_cast<char>(sequence >> shift);
  return frame;
}

std::string_view take_event(std::string_view& window) {
  const std::string_view json = window.substr(kEventHeader, number_at(window, kShortHeader));
  window.remove_prefix(kEventHeader + json.size());
  return json;
}

void LumberjackSession::feed(std::string_view bytes, listeners::Frames& out) {
  std::string_view rest = input_.append(bytes);
  while (const std::size_t size = frame_size(rest)) {
    const std::string_view frame = rest.substr(0, size);
    frame[1] == 'C' ? accept_compressed(frame, out) : accept(frame, out);
    rest.remove_prefix(size);
  }
  if (rest.size() < input_.size()) std::string(rest).swap(input_);  // frees the space of a large frame
}

std::size_t LumberjackSession::frame_size(std::string_view input) const {
  if (input.size() < 2) return 0;
  const char type = input[1];
  if (input[0] != '2' || (type != 'W' && type != 'J' && type != 'C'))
    throw ProtocolError("its input is not version 2 of the Beats protocol; use the sender's Logstash output");
  const std::size_t header = type == 'J' ? kEventHeader : kShortHeader;
  if (input.size() < header) return 0;
  const std::size_t size = header + (type == 'W' ? 0 : std::size_t{number_at(input, header - 4)});
  if (size > max_bytes_) throw_too_large(max_bytes_);
  return size <= input.size() ? size : 0;
}

void LumberjackSession::accept(std::string_view frame, listeners::Frames& out) {
  const std::uint32_t number = number_at(frame, 2);
  if (frame[1] == 'W') {
    if (missing_events_ > 0) throw ProtocolError("a window starts before the previous one is complete");
    missing_events_ = number;
  } else {
    if (missing_events_ == 0) throw ProtocolError("an event is outside a window");
    if (window_.size() + frame.size() > max_bytes_) throw_too_large(max_bytes_);
    window_ += frame;
    --missing_events_;
  }
  // An empty window gets the acknowledgement 0.
  if (missing_events_ == 0) out.push_back({.bytes = std::exchange(window_, {}), .acknowledgement = acknowledgement_of(number)});
}

void LumberjackSession::accept_compressed(std::string_view frame, listeners::Frames& out) {
  const std::string frames = inflated(frame.substr(kShortHeader), max_bytes_);
  for (std::string_view rest = frames; !rest.empty();) {
    const std::size_t size = frame_size(rest);
    if (size == 0 || rest[1] != 'J') throw ProtocolError("a compressed frame has something other than whole events");
    accept(rest.substr(0, size), out);
    rest.remove_prefix(size);
  }
}

}  // namespace sluice::beats_source
