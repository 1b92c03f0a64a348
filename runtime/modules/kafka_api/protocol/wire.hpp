// SPDX-License-Identifier: Apache-2.0
// Kafka's encoding of integers, strings, arrays and the generated messages.
#pragma once

#include <algorithm>
#include <concepts>

#include "runtime/modules/kafka_api/protocol/types.hpp"

namespace sluice::kafka_api {

inline constexpr std::size_t kFrameBytesMax = 32U << 20;
inline constexpr std::size_t kElementsMax = 250'000;  // of all arrays in one message; bounds the memory of the decoded form

// A generated structure. If it is nullable, one byte precedes it: -1 for null, or 1.
template <typename T>
concept WireStructure = !std::ranges::range<T>;

template <std::integral T>
[[nodiscard]] T load_be(const std::byte* from) {
  return std::byteswap(load_le<T>(from));
}
template <std::integral T>
void store_be(std::byte* to, T value) {
  store_le(to, std::byteswap(value));
}

// Writes at most 10 bytes and returns their end.
inline std::byte* store_varint(std::byte* to, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) *to++ = static_cast<std::byte>(value | 0x80);
  *to++ = static_cast<std::byte>(value);
  return to;
}

// Reads untrusted bytes. After a failure, every read returns zero or nothing, and failed() is true.
class Reader {
 public:
  explicit Reader(Bytes bytes, std::int16_t version = 0, bool flexible = false) : rest_(bytes), version_(version), flexible_(flexible) {}

  [[nodiscard]] bool failed() const { return failed_; }
  [[nodiscard]] Bytes rest() const { return rest_; }
  void fail() {
    failed_ = true;
    rest_ = {};
  }

  Bytes take(std::size_t count) {
    if (count > rest_.size()) {
      fail();
      return {};
    }
    const Bytes out = rest_.first(count);
    rest_ = rest_.subspan(count);
    return out;
  }
  template <std::integral T>
  T get() {
    const Bytes raw = take(sizeof(T));
    return raw.empty() ? T{} : load_be<T>(raw.data());
  }
  std::uint64_t varint() {
    std::uint64_t value = 0;
    for (int shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<std::uint64_t>(rest_.front());
      rest_ = rest_.subspan(1);
      value |= (byte & 0x7F) << shift;
      if (byte < 0x80) return value;
    }
    fail();
    return 0;
  }
  std::int64_t zigzag() {
    const std::uint64_t value = varint();
    return static_cast<std::int64_t>((value >> 1) ^ (0 - (value & 1)));
  }
  void skip_tagged_fields();

  // These read one field of a message.
  template <std::integral T>
  void operator()(T& out) {
    out = get<T>();
  }
  void operator()(bool& out) { out = get<std::uint8_t>() != 0; }
  void operator()(ErrorCode& out) { out = static_cast<ErrorCode>(get<std::int16_t>()); }
  void operator()(Uuid& out) { std::ranges::copy(take(out.size()), out.begin()); }
  void operator()(std::string& out) { required(out); }
  void operator()(Bytes& out) { required(out); }
  template <typename T>
  void operator()(std::vector<T>& out) {
    required(out);
  }
  template <typename T>
  void operator()(std::optional<T>& out) {
    if constexpr (WireStructure<T>) {
      if (get<std::int8_t>() >= 0) (*this)(out.emplace(T()));
    } else if (const auto size = length(std::same_as<T, std::string>)) {
      contents(out.emplace(), *size);
    }
  }
  template <typename Message>
  void operator()(Message& out) {
    Message::fields(*this, out, version_);
    if (flexible_) skip_tagged_fields();
  }

 private:
  // Nothing for null. Never more than the bytes that are left.
  std::optional<std::size_t> length(bool is_string);
  template <typename T>
  void required(T& out) {
    const auto size = length(std::same_as<T, std::string>);
    size ? contents(out, *size) : fail();
  }
  void contents(std::string& out, std::size_t size) { out = as_text(take(size)); }
  void contents(Bytes& out, std::size_t size) { out = take(size); }
  void contents(ByteVector& out, std::size_t size) {
    const Bytes raw = take(size);
    out.assign(raw.begin(), raw.end());
  }
  template <typename T>
  void contents(std::vector<T>& out, std::size_t size) {
    if ((elements_ += size) > kElementsMax) return fail();
    for (std::size_t i = 0; i < size && !failed_; ++i) (*this)(out.emplace_back());
  }

  Bytes rest_;
  std::int16_t version_;
  bool flexible_;
  bool failed_ = false;
  std::size_t elements_ = 0;
};

// Appends to a buffer that it does not own.
class Writer {
 public:
  explicit Writer(ByteVector& out, std::int16_t version = 0, bool flexible = false) : out_(out), version_(version), flexible_(flexible) {}

  // These write one field of a message.
  template <std::integral T>
  void operator()(T value) {
    ByteWriter(out_).put(std::byteswap(value));
  }
  void operator()(bool value) { out_.push_back(static_cast<std::byte>(value)); }
  void operator()(ErrorCode code) { (*this)(static_cast<std::int16_t>(code)); }
  void operator()(const Uuid& id) { ByteWriter(out_).put_bytes(id); }
  // Cuts the text at the protocol's limit of 32767 bytes.
  void operator()(const std::string& text);
  void operator()(Bytes bytes);
  void operator()(const ByteVector& bytes) { (*this)(Bytes(bytes)); }
  template <typename T>
  void operator()(const std::vector<T>& items) {
    length(narrow<std::int32_t>(items.size()), false);
    for (const T& item : items) (*this)(item);
  }
  template <typename T>
  void operator()(const std::optional<T>& value) {
    if constexpr (WireStructure<T>) {
      (*this)(static_cast<std::int8_t>(value ? 1 : -1));
    } else if (!value) {
      length(-1, std::same_as<T, std::string>);
    }
    if (value) (*this)(*value);
  }
  template <typename Message>
    requires(!std::integral<Message>)
  void operator()(const Message& message) {
    Message::fields(*this, message, version_);
    if (flexible_) out_.push_back(std::byte{0});
  }

 private:
  void length(std::int32_t size, bool is_string);

  ByteVector& out_;
  std::int16_t version_;
  bool flexible_;
};

struct RequestHeader {
  std::int16_t key = 0;
  std::int16_t version = 0;
  std::int32_t correlation_id = 0;
  std::string client_id{};
  Bytes rest{};  // the header's tagged fields, if the version has them, and the body
};
// `frame` is without its size.
[[nodiscard]] std::optional<RequestHeader> decode_request_header(Bytes frame);

// The `Bytes` fields of the result point into the frame. Bytes after the body are ignored, as Kafka does.
template <typename Request>
[[nodiscard]] std::optional<Request> decode_request(const RequestHeader& header) {
  const bool flexible = header.version >= Request::kApi.first_flexible;
  Reader reader(header.rest, header.version, flexible);
  if (flexible) reader.skip_tagged_fields();
  Request request;
  reader(request);
  return reader.failed() ? std::nullopt : std::optional(std::move(request));
}

inline constexpr std::int16_t kApiVersionsKey = 18;

// Returns a whole frame, with its size. `size_hint` saves copying a large one.
template <typename Request>
[[nodiscard]] ByteVector encode_response(std::int16_t version, std::int32_t correlation_id, const typename Request::Response& response,
                                         std::size_t size_hint = 0) {
  const bool flexible = version >= Request::kApi.first_flexible;
  ByteVector frame;
  frame.reserve(size_hint + 128);
  Writer writer(frame, version, flexible);
  writer(std::int32_t{0});
  writer(correlation_id);
  if (flexible && Request::kApi.key != kApiVersionsKey) frame.push_back(std::byte{0});
  writer(response);
  store_be(frame.data(), narrow<std::int32_t>(frame.size() - sizeof(std::int32_t)));
  return frame;
}

}  // namespace sluice::kafka_api
