// SPDX-License-Identifier: Apache-2.0
#include "framer.hpp"

#include <algorithm>
#include <utility>

namespace sluice::syslog_source {
namespace {

constexpr std::string_view kTrailers("\r\n\0", 3);
constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
constexpr std::size_t kLengthDigitsMax = 9;
constexpr std::size_t kScanBytes = 512;  // keeps the search for LF linear in a stream that only uses NUL

}  // namespace

void Framer::feed(std::string_view bytes, std::vector<Message>& out) {
  while (!bytes.empty()) bytes.remove_prefix(step(bytes, out));
}

std::size_t Framer::step(std::string_view bytes, std::vector<Message>& out) {
  const char next = bytes.front();
  const bool is_digit = next >= '0' && next <= '9';
  if (state_ == State::kLength) {
    if (is_digit && message_.text.size() < kLengthDigitsMax) {
      remaining_ = remaining_ * 10 + static_cast<std::size_t>(next - '0');
    } else if (next == ' ' && remaining_ > 0) {
      state_ = State::kAfterLength;
    } else {
      state_ = State::kDelimited;
      return 0;
    }
    message_.text += next;
    return 1;
  }
  if (state_ == State::kAfterLength) {
    if (next == '<' && message_.text.back() == ' ') {
      message_.text += next;
      return 1;
    }
    state_ = message_.text.back() == '<' && is_digit ? State::kCounted : State::kDelimited;
    if (state_ == State::kCounted) {
      message_.text = '<';
      --remaining_;
    }
    return 0;
  }
  if (state_ == State::kCounted) {
    bytes = bytes.substr(0, remaining_);
    keep(bytes);
    remaining_ -= bytes.size();
    if (remaining_ == 0) emit(out);
    return bytes.size();
  }
  bytes = bytes.substr(0, kScanBytes);
  const std::size_t end = std::min(bytes.find('\n'), bytes.find('\0'));
  keep(bytes.substr(0, end));
  if (end == std::string_view::npos) return bytes.size();
  emit(out);
  return end + 1;
}

void Framer::finish(bool clean, std::vector<Message>& out) {
  if (!clean || state_ == State::kCounted) message_.truncated = true;
  emit(out);
}

void Framer::datagram(std::string_view bytes, std::vector<Message>& out) {
  keep(bytes);
  emit(out);
}

void Framer::keep(std::string_view bytes) {
  const std::size_t capacity = max_bytes_ - std::min(max_bytes_, message_.text.size());
  message_.text += bytes.substr(0, capacity);
  if (bytes.find_first_not_of(kTrailers, capacity) != std::string_view::npos) message_.truncated = message_.too_long = true;
}

void Framer::emit(std::vector<Message>& out) {
  Message message = std::exchange(message_, {});
  state_ = State::kLength;
  remaining_ = 0;
  if (message.text.starts_with(kByteOrderMark)) message.text.erase(0, kByteOrderMark.size());
  while (!message.text.empty() && kTrailers.find(message.text.back()) != std::string_view::npos) message.text.pop_back();
  if (!message.text.empty()) out.push_back(std::move(message));
}

}  // namespace sluice::syslog_source
