// SPDX-License-Identifier: Apache-2.0
#include "entry.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/time/rfc3339.hpp>
#include <sluice/utf8.hpp>

#include "msgpack.hpp"

namespace sluice::forward_source {
namespace {

using Kind = Token::Kind;

constexpr std::uint64_t kYear10000 = 253'402'300'800;
constexpr std::uint64_t kSecondNs = 1'000'000'000;
// Fluent Bit marks the start and the end of a group of entries with the 32-bit times -1 and -2.
constexpr std::uint64_t kGroupEnd = 0xffff'fffe;
constexpr std::uint64_t kGroupStart = 0xffff'ffff;
constexpr std::size_t kGroupBytesMax = std::size_t{64} << 10;  // each of its entries repeats them

std::optional<std::int64_t> microseconds(std::uint64_t seconds, std::uint64_t nanoseconds) {
  if (seconds >= kYear10000 || nanoseconds >= kSecondNs) return std::nullopt;
  return static_cast<std::int64_t>(seconds * 1'000'000 + nanoseconds / 1000);
}

// Reads Forward's EventTime (type 0) and MessagePack's timestamp (type -1).
std::optional<std::int64_t> extension_time(const Token& token) {
  const std::string_view bytes = token.bytes;
  if (token.kind != Kind::kExtension) return std::nullopt;
  if (token.extension == 0 && bytes.size() == 8) return microseconds(big_endian(bytes.substr(0, 4)), big_endian(bytes.substr(4)));
  if (token.extension != -1) return std::nullopt;
  if (bytes.size() == 12) return microseconds(big_endian(bytes.substr(4)), big_endian(bytes.substr(0, 4)));
  if (bytes.size() != 4 && bytes.size() != 8) return std::nullopt;
  return microseconds(big_endian(bytes) & 0x3'ffff'ffffU, big_endian(bytes) >> 34U);
}

float float_of(const Token& token) {
  return std::bit_cast<float>(static_cast<std::uint32_t>(token.number));
}

bool is_time_of(std::uint64_t marker, const Token& token) {
  if (token.kind == Kind::kExtension) return token.extension == 0 && token.bytes.size() == 8 && big_endian(token.bytes) >> 32U == marker;
  const bool is_integer = token.kind == Kind::kUnsigned || token.kind == Kind::kSigned;
  return is_integer && (token.number == marker || token.number == (marker | kGroupStart << 32U));
}

std::int64_t entry_time(const Token& token) {
  std::optional<std::int64_t> time = extension_time(token);
  if (token.kind == Kind::kNil || token.kind == Kind::kUnsigned || token.kind == Kind::kSigned) time = microseconds(token.number, 0);
  if (token.kind == Kind::kFloat || token.kind == Kind::kDouble) {
    const double seconds = token.kind == Kind::kFloat ? static_cast<double>(float_of(token)) : std::bit_cast<double>(token.number);
    if (seconds >= 0 && seconds < static_cast<double>(kYear10000)) time = std::llround(seconds * 1e6);
  }
  if (!time) throw ValueError("the entry's time is not in seconds between the years 1970 and 9999");
  return *time;
}

// A whole number keeps a fraction, so that its column does not become one of integers.
template <typename Float>
void write_float(Float value, JsonWriter& json) {
  if (!std::isfinite(value)) {
    json.string(std::isnan(value) ? "NaN" : (value > 0 ? "Infinity" : "-Infinity"));
    return;
  }
  std::array<char, 32> digits{};
  char* const end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  std::string& out = json.next_value().append(digits.data(), end);
  if (std::all_of(digits.data(), end, [](char c) { return c == '-' || (c >= '0' && c <= '9'); })) out += ".0";
}

bool is_too_deep(std::size_t depth) {
  return depth + 2 > kJsonNestingMax;
}

bool needs_base64(const Token& token) {
  return token.kind == Kind::kBytes ? !is_utf8(token.bytes) : token.kind == Kind::kExtension && !extension_time(token);
}

// The JSON of a token that is short ASCII text without escapes, as most keys and values are. It tests and copies a window of fixed size,
// which takes a few vector instructions.
class PlainText {
 public:
  // `following` is the input after `token`.
  PlainText(const Token& token, std::string_view following) {
    if (token.kind != Kind::kBytes || token.bytes.size() > kWindow || token.bytes.size() + following.size() < kWindow) return;
    const char* const window = token.bytes.data();
    const auto size = static_cast<std::uint8_t>(token.bytes.size());
    std::uint8_t first_special = kWindow;
    for (std::size_t i = 0; i < kWindow; ++i) {
      const bool is_special = static_cast<signed char>(window[i]) < ' ' || window[i] == '"' || window[i] == '\\';
      first_special = std::min(first_special, is_special ? static_cast<std::uint8_t>(i) : kWindow);
    }
    if (first_special < size) return;
    quoted_[0] = '"';
    std::memcpy(&quoted_[1], window, kWindow);
    quoted_[size + 1] = '"';
    size_ = size + 2;
  }

  explicit operator bool() const { return size_ > 0; }
  [[nodiscard]] std::string_view quoted() const { return {quoted_.data(), size_}; }

 private:
  static constexpr std::uint8_t kWindow = 32;

  std::array<char, kWindow + 2> quoted_{};
  std::size_t size_ = 0;
};

void write_value(const Token& token, std::string_view& input, JsonWriter& json, std::size_t depth);

void write_member(std::string_view& input, JsonWriter& json, std::size_t depth) {
  const Token key = take_token(input);
  const PlainText plain_key(key, input);
  std::string_view name = key.bytes;
  std::string spelled;
  if (key.kind == Kind::kArray || key.kind == Kind::kMap || key.kind == Kind::kExtension || (!plain_key && needs_base64(key)))
    throw ValueError("a key is neither UTF-8 text nor a number");
  if (key.kind != Kind::kBytes) {
    JsonWriter scalar(spelled);
    write_value(key, input, scalar, depth);
    name = spelled;
  }
  const Token value = take_token(input);
  const PlainText plain_value(value, input);
  if (!plain_value && needs_base64(value)) {
    json.key(std::string(name) + "_base64").string(base64_encode(value.bytes));
    return;
  }
  plain_key ? json.raw_key(plain_key.quoted()) : json.key(name);
  if (!plain_value || is_too_deep(depth)) return write_value(value, input, json, depth);
  json.raw(plain_value.quoted());
}

void write_array(std::uint64_t count, std::string_view& input, JsonWriter& json, std::size_t depth) {
  json.begin_array();
  for (; count > 0; --count) {
    const Token item = take_token(input);
    if (needs_base64(item)) {
      json.begin_object().key("value_base64").string(base64_encode(item.bytes)).end_object();
    } else {
      write_value(item, input, json, depth);
    }
  }
  json.end_array();
}

// `token` does not need Base64. Its content follows in `input`.
void write_value(const Token& token, std::string_view& input, JsonWriter& json, std::size_t depth) {
  if (is_too_deep(depth)) throw ValueError("the record is nested too deeply");
  switch (token.kind) {
    case Kind::kNil:
      json.null();
      break;
    case Kind::kBool:
      json.boolean(token.number != 0);
      break;
    case Kind::kUnsigned:
      json.number(token.number);
      break;
    case Kind::kSigned:
      json.number(static_cast<std::int64_t>(token.number));
      break;
    case Kind::kFloat:
      write_float(float_of(token), json);
      break;
    case Kind::kDouble:
      write_float(std::bit_cast<double>(token.number), json);
      break;
    case Kind::kBytes:
      json.string(token.bytes);
      break;
    case Kind::kExtension:
      json.string(us_to_rfc3339(extension_time(token).value_or(0)));
      break;
    case Kind::kArray:
      write_array(token.number, input, json, depth + 1);
      break;
    case Kind::kMap:
      json.begin_object();
      for (std::uint64_t i = 0; i < token.number; ++i) write_member(input, json, depth + 1);
      json.end_object();
  }
}

void write_map(std::string_view& input, std::string& out, std::size_t depth, std::string_view group = {}) {
  const Token map = take_token(input);
  if (map.kind != Kind::kMap) throw ValueError("the entry's record or metadata is not a map");
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (std::uint64_t i = 0; i < map.number; ++i) write_member(input, json, depth + 1);
  if (!group.empty()) json.key("group_attributes").raw(group);
  json.end_object();
}

bool is_pair(const Token& token) {
  return token.kind == Kind::kArray && token.number == 2;
}

}  // namespace

void Entry::take(std::string_view& input) {
  record.clear();
  metadata.clear();
  if (!is_pair(take_token(input))) throw ValueError("the entry is not an array of a time and a record");
  const Token head = take_token(input);
  const Token time = is_pair(head) ? take_token(input) : head;
  const bool starts_group = is_time_of(kGroupStart, time);
  is_marker = starts_group || is_time_of(kGroupEnd, time);
  if (is_marker) group.clear();
  time_us = is_marker ? 0 : entry_time(time);
  std::string_view empty_map = "\x80";
  if (is_pair(head) || !group.empty()) write_map(is_pair(head) ? input : empty_map, metadata, 0, group);
  if (metadata == "{}") metadata.clear();
  write_map(input, record, starts_group ? 1 : 0);
  if (!starts_group) return;
  if (record.size() > kGroupBytesMax) throw ValueError("the attributes of a group are larger than 64 KiB");
  group = record;
  is_marker = !input.empty();  // alone in its request, it has no entry that could keep its attributes
}

}  // namespace sluice::forward_source
