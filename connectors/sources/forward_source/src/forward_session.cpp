// SPDX-License-Identifier: Apache-2.0
#include "forward_session.hpp"

#include <fmt/format.h>

#include <utility>

#include <sluice/gzip.hpp>
#include <sluice/size.hpp>

namespace sluice::forward_source {
namespace {

using listeners::ProtocolError;
using Kind = Token::Kind;

constexpr std::size_t kNameBytesMax = 4096;  // of a tag, which each record repeats, and of a chunk ID
constexpr std::size_t kPingBytesMax = 4096;
constexpr std::chrono::seconds kPingTimeout(30);
constexpr const char* kNoPing = "it has not answered the handshake; set the sender's shared_key";
constexpr const char* kNotForward = "its input is not the Forward protocol in MessagePack";

[[noreturn]] void throw_too_large(std::size_t max_bytes) {
  throw ProtocolError(
      fmt::format("a request is larger than max_message_bytes ({}); raise it, or send smaller chunks", format_size(Size{max_bytes})));
}

struct Options {
  std::string_view chunk;  // encoded
  std::string_view compression;
  bool is_other_signal = false;
};

Options options_of(std::string_view input) {
  Options options;
  const Token map = take_token(input);
  if (map.kind != Kind::kMap && map.kind != Kind::kNil) throw ProtocolError("the options of a request are not a map");
  while (!input.empty()) {
    std::string_view key = take_value(input);
    std::string_view value = take_value(input);
    const std::string_view name = take_token(key).bytes;
    if (name == "chunk" && value != "\xc0") options.chunk = value;
    if (name == "compressed") options.compression = take_token(value).bytes;
    if (name == "fluent_signal") options.is_other_signal = take_token(value).number != 0;
  }
  return options;
}

// An array after the tag holds entries, unless it is a time with its metadata.
bool starts_with_entries(std::string_view input) {
  const Token array = take_token(input);
  if (array.kind != Kind::kArray || array.number != 2) return array.kind == Kind::kArray;
  const Kind first = take_token(input).kind;
  return first == Kind::kArray || first == Kind::kMap || take_token(input).kind != Kind::kMap;
}

std::string inflated(std::string_view entries, std::string_view compression, std::size_t max_bytes) {
  if (compression.empty() || compression == "text" || entries.empty()) return std::string(entries);
  if (compression != "gzip") throw ProtocolError("a request's compression is not gzip; set the sender's `compress` to gzip");
  try {
    return gzip_decompress(entries, max_bytes);
  } catch (const GzipError& error) {
    if (error.cause() == GzipError::Cause::kTooLarge) throw_too_large(max_bytes);
    throw ProtocolError(error.what());
  }
}

}  // namespace

ForwardSession::ForwardSession(std::size_t max_bytes, std::optional<Handshake> handshake)
    : max_bytes_(max_bytes), handshake_(std::move(handshake)) {
  if (handshake_) respond(handshake_->helo());
}

void ForwardSession::idle(std::chrono::nanoseconds silence, listeners::Frames& /*out*/) {
  if (handshake_ && silence > kPingTimeout) throw ProtocolError(kNoPing);
}

void ForwardSession::feed(std::string_view bytes, listeners::Frames& out) {
  std::string_view rest = input_.append(bytes);
  try {
    while (scan(rest)) {
      const std::string_view request = rest.substr(0, std::exchange(scanned_bytes_, 0));
      missing_values_ = 1;
      if (request.size() > 1) accept(request, out);
      rest.remove_prefix(request.size());
    }
  } catch (const ValueError& error) {
    throw ProtocolError(error.what());
  }
  if (rest.size() < input_.size()) std::string(rest).swap(input_);  // frees the space of a large request
}

bool ForwardSession::scan(std::string_view input) {
  std::string_view rest = input.substr(scanned_bytes_);
  for (; missing_values_ > 0; --missing_values_) {
    const std::optional<Token> token = try_token(rest);
    if (!token) break;
    if (scanned_bytes_ == 0) check_start(*token);
    scanned_bytes_ = input.size() - rest.size();
    missing_values_ += token->children();
  }
  const std::size_t size = missing_values_ == 0 ? scanned_bytes_ : input.size();
  if (handshake_ && size > kPingBytesMax) throw ProtocolError(kNoPing);
  if (size > max_bytes_) throw_too_large(max_bytes_);
  return missing_values_ == 0;
}

void ForwardSession::check_start(const Token& token) const {
  if (token.kind == Kind::kNil) return;
  if (token.kind != Kind::kArray) throw ProtocolError(kNotForward);
  if (handshake_ ? token.number != 6 : token.number < 2 || token.number > 4) throw ProtocolError(handshake_ ? kNoPing : kNotForward);
}

void ForwardSession::accept(std::string_view request, listeners::Frames& out) {
  if (!handshake_) return out.push_back(frame_of(request));
  const Handshake::Result result = handshake_->answer(request);
  respond(result.pong);
  if (!result.is_accepted) throw ProtocolError("its shared_key differs from the source's");
  handshake_.reset();
}

listeners::Frame ForwardSession::frame_of(std::string_view request) const {
  const std::uint64_t items = take_token(request).number;
  const Token tag = take_token(request);
  if (tag.kind != Kind::kBytes) throw ProtocolError(kNotForward);
  const bool is_list = starts_with_entries(request);
  std::string_view content = take_value(request);
  const std::string_view time = content;
  const Token head = take_token(content);
  const bool is_single = !is_list && head.kind != Kind::kBytes;
  if (items == (is_single ? 2 : 4)) throw ProtocolError(kNotForward);
  const std::string_view record = is_single ? take_value(request) : "";
  const Options options = request.empty() ? Options() : options_of(request);
  if (tag.bytes.size() > kNameBytesMax || options.chunk.size() > kNameBytesMax)
    throw ProtocolError(fmt::format("a tag or chunk ID is longer than {} bytes", kNameBytesMax));

  listeners::Frame frame{.label = std::string(tag.bytes), .flags = options.is_other_signal ? kOtherSignal : std::uint8_t{0}};
  if (is_single) {
    frame.bytes.append("\x92").append(time).append(record);
  } else {
    frame.bytes = is_list ? std::string(content) : inflated(head.bytes, options.compression, max_bytes_);
  }
  if (!options.chunk.empty()) frame.acknowledgement.append("\x81\xa3").append("ack").append(options.chunk);
  return frame;
}

}  // namespace sluice::forward_source
