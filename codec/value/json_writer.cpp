// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <array>
#include <cstring>
#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <utility>

#include "codec/value/json.hpp"
#include "core/entry/limits.hpp"
#include "sdk/src/pure/json_plain.hpp"

namespace sluice::transform {
namespace {

template <typename Word>
Word copy_word(const char* from, char* to) {
  Word word = 0;
  std::memcpy(&word, from, sizeof(word));
  std::memcpy(to, &word, sizeof(word));
  return word;
}

// Copies `text` in words, of which the last may overlap the one before it. Returns false if a byte needs an escape.
[[gnu::always_inline]] inline bool copy_plain_text(std::string_view text, char* to) {
  const std::size_t size = text.size();
  bool escapes = false;
  if (size >= 8) {
    for (std::size_t at = 0; at + 8 < size; at += 8) escapes |= detail::needs_json_escape(copy_word<std::uint64_t>(&text[at], to + at));
    escapes |= detail::needs_json_escape(copy_word<std::uint64_t>(&text[size - 8], to + size - 8));
  } else if (size >= 4) {
    const std::uint64_t first = copy_word<std::uint32_t>(text.data(), to);
    escapes = detail::needs_json_escape(first << 32U | copy_word<std::uint32_t>(&text[size - 4], to + size - 4));
  } else {
    for (std::size_t at = 0; at < size; ++at) escapes |= detail::needs_json_escape(to[at] = text[at]);
  }
  return !escapes;
}

// Gathers short tokens in a buffer, because appending each to a string costs more than copying it.
class ValueWriter {
 public:
  // Values can share text, so a small tree can stand for a huge document. `size_max` stops that early.
  ValueWriter(std::string& out, std::size_t size_max) : out_(out), size_max_(size_max) {}

  bool write(const Value& value, std::size_t depth) {
    if (out_.size() + used_ > size_max_ || (depth == kDepthMax && value.is_container())) return false;
    switch (value.kind()) {
      case Kind::kNull:
        literal("null");
        break;
      case Kind::kBool:
      case Kind::kNumber:
        literal(value.text());
        break;
      case Kind::kString:
        quoted(value.text());
        break;
      case Kind::kBytes:
        quoted(base64_encode(value.text()));
        break;
      case Kind::kArray:
        return write_items(value, depth + 1);
      case Kind::kObject:
        return write_fields(value, depth + 1);
    }
    return true;
  }

  void flush() { out_.append(buffer_.data(), std::exchange(used_, 0)); }

 private:
  bool write_items(const Value& array, std::size_t depth) {
    put('[');
    bool first = true;
    for (const Value& item : array.items()) {
      if (!std::exchange(first, false)) put(',');
      if (!write(item, depth)) return false;
    }
    put(']');
    return true;
  }

  bool write_fields(const Value& object, std::size_t depth) {
    put('{');
    bool first = true;
    for (const Field& field : object.fields()) {
      if (!std::exchange(first, false)) put(',');
      if (write_plain_field(field)) continue;
      quoted(field.name);
      put(':');
      if (!write(field.value, depth)) return false;
    }
    put('}');
    return true;
  }

  // Writes a string or number with its name, unless they need an escape or a flush.
  bool write_plain_field(const Field& field) {
    constexpr std::size_t kPunctuationBytes = 5;
    const bool is_string = field.value.is(Kind::kString);
    if (!is_string && !field.value.is(Kind::kNumber)) return false;
    const std::string_view name = field.name;
    const std::string_view text = field.value.text();
    if (name.size() + text.size() + kPunctuationBytes > buffer_.size() - used_) return false;
    char* at = buffer_.data() + used_;
    *at++ = '"';
    if (!copy_plain_text(name, at)) return false;
    at += name.size();
    *at++ = '"';
    *at++ = ':';
    if (is_string) *at++ = '"';
    if (!copy_plain_text(text, at)) return false;
    at += text.size();
    if (is_string) *at++ = '"';
    used_ = static_cast<std::size_t>(at - buffer_.data());
    return true;
  }

  // Flushes if necessary. Returns false if even the empty buffer is too small.
  bool make_space(std::size_t bytes) {
    if (bytes <= buffer_.size() - used_) return true;
    flush();
    return bytes <= buffer_.size();
  }

  void put(char c) {
    make_space(1);
    buffer_[used_++] = c;
  }

  void literal(std::string_view text) {
    if (make_space(text.size())) {
      used_ += text.copy(buffer_.data() + used_, text.size());
    } else {
      out_ += text;
    }
  }

  void quoted(std::string_view text) {
    if (make_space(text.size() + 2)) {
      char* const start = buffer_.data() + used_;
      if (copy_plain_text(text, start + 1)) {
        start[0] = start[text.size() + 1] = '"';
        used_ += text.size() + 2;
        return;
      }
      flush();
    }
    append_json_string(text, out_);
  }

  std::string& out_;
  std::size_t size_max_;
  std::size_t used_ = 0;
  std::array<char, 2048> buffer_;  // set up to used_
};

}  // namespace

Result<void> write_json(const Value& value, std::string& out) {
  const std::size_t size_max = out.size() + entry::kEntryBytesMax;
  ValueWriter writer(out, size_max);
  const bool written = writer.write(value, 0);
  writer.flush();
  if (written) return {};
  if (out.size() > size_max) return fail(Errc::kLimit, fmt::format("the JSON is larger than {} MiB", entry::kEntryBytesMax >> 20));
  return fail(Errc::kLimit, fmt::format("the value is nested more than {} levels deep", kDepthMax));
}

}  // namespace sluice::transform
