// SPDX-License-Identifier: Apache-2.0
#include <sluice/blocks/builder.hpp>

#include <algorithm>
#include <utility>

#include "format.hpp"

namespace sluice::blocks {
namespace {

constexpr std::uint64_t kBlockTextBytes = 1U << 20;
// The template's share of kExpandedBytesMax. The cells get the rest, even if each of their bytes needs the longest escape.
constexpr std::uint64_t kTemplateShareBytes = 9U << 20;
constexpr std::uint64_t kLiteralGrowthBytes = 64;  // for changes through shape()

template <typename T>
void put_number(std::uint64_t value, std::string& out) {
  out.append(reinterpret_cast<const char*>(&value), sizeof(T));
}

void put_text(std::string_view text, std::string& out) {
  put_number<std::uint32_t>(text.size(), out);
  out += text;
}

void put_pattern(const Pattern& pattern, std::string& out) {
  put_number<std::uint32_t>(pattern.size(), out);
  for (const Piece& piece : pattern) {
    const bool is_stepped = piece.kind == Piece::Kind::kCounter && piece.step != 1;
    put_number<std::uint8_t>(is_stepped ? kSteppedCounter : static_cast<std::uint8_t>(piece.kind), out);
    if (piece.kind == Piece::Kind::kLiteral) {
      put_text(piece.text, out);
    } else {
      put_number<std::uint64_t>(piece.number, out);
      if (is_stepped) put_number<std::uint8_t>(piece.step, out);
    }
  }
}

void put_template(const Template& shape, std::string& out) {
  put_number<std::uint16_t>(shape.format, out);
  put_number<std::int64_t>(static_cast<std::uint64_t>(shape.origin_timestamp_us), out);
  put_number<std::uint32_t>(shape.columns.size(), out);
  for (const std::string& name : shape.columns) put_text(name, out);
  put_number<std::uint8_t>(shape.key ? 1 : 0, out);
  if (shape.key) put_pattern(*shape.key, out);
  put_pattern(shape.payload, out);
  put_number<std::uint32_t>(shape.headers.size(), out);
  for (const HeaderPattern& header : shape.headers) {
    put_text(header.name, out);
    put_pattern(header.value, out);
  }
}

template <typename Tag>
void put_tags_as(std::span<const std::uint32_t> tags, std::string& out) {
  put_number<std::uint8_t>(sizeof(Tag), out);
  const std::size_t begin = out.size();
  out.resize(begin + tags.size() * sizeof(Tag));
  char* to = out.data() + begin;
  for (const std::uint32_t tag : tags) {
    const auto narrowed = static_cast<Tag>(tag);
    std::memcpy(to, &narrowed, sizeof narrowed);
    to += sizeof narrowed;
  }
}

void put_tags(std::span<const std::uint32_t> tags, std::string& out) {
  std::uint32_t bits = 0;
  for (const std::uint32_t tag : tags) bits |= tag;
  if (bits <= UINT8_MAX) return put_tags_as<std::uint8_t>(tags, out);
  if (bits <= UINT16_MAX) return put_tags_as<std::uint16_t>(tags, out);
  put_tags_as<std::uint32_t>(tags, out);
}

}  // namespace

void Builder::reset(Template shape) {
  truncate(0);
  // Buffers that fitted other columns would otherwise each grow to the size of a block.
  if (shape.columns != shape_.columns) columns_ = std::vector<Buffer>(shape.columns.size());
  shape_ = std::move(shape);
  std::uint64_t row_bytes = kRowOverheadBytes + kLiteralGrowthBytes;
  std::vector<std::uint64_t> uses(columns_.size());
  std::uint64_t most_uses = 1;
  for_each_part(shape_, [&](Piece::Kind kind, std::uint64_t number, std::string_view text, std::uint8_t /*step*/ = 1) {
    row_bytes += kind == Piece::Kind::kCounter ? kCounterDigitsMax : text.size();
    if (kind != Piece::Kind::kCell) return;
    row_bytes += kNullText.size();
    most_uses = std::max(most_uses, ++uses.at(number));
  });
  rows_max_ = static_cast<std::uint32_t>(std::max<std::uint64_t>(kTemplateShareBytes / row_bytes, 1));
  const std::uint64_t text_bytes = (kExpandedBytesMax - kTemplateShareBytes) / (kEscapedByteMax * most_uses);
  text_bytes_max_ = std::min(kBlockTextBytes, text_bytes - std::min<std::uint64_t>(text_bytes - 1, kRowTextBytesMax));
}

void Builder::grow(Buffer& buffer, std::size_t more) {
  buffer.text.resize((buffer.used + more) * 3 / 2);
}

void Builder::truncate(std::uint32_t rows) {
  rows_ = std::min(rows_, rows);
  text_bytes_ = 0;
  for (Buffer& column : columns_) {
    if (rows_ == 0) {
      column.tags.clear();
      column.used = 0;
      column.encoding = Encoding::kText;
    }
    for (; column.tags.size() > rows_; column.tags.pop_back()) column.used -= column.tags.back() >> 2;
    text_bytes_ += column.used;
  }
}

void Builder::finish(std::string& out) {
  truncate(rows_);
  out.clear();
  put_number<std::uint8_t>(kFormatVersion, out);
  put_number<std::uint32_t>(rows_, out);
  put_template(shape_, out);
  out.reserve(out.size() + text_bytes_ + columns_.size() * (2 * std::size_t{rows_} + 16));
  for (const Buffer& column : columns_) {
    put_number<std::uint8_t>(static_cast<std::uint8_t>(column.encoding), out);
    put_tags(column.tags, out);
    put_text({column.text.data(), column.used}, out);
  }
  out += kPadding;
  truncate(0);
}

}  // namespace sluice::blocks
