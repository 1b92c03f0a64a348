// SPDX-License-Identifier: Apache-2.0
#include <sluice/blocks/block.hpp>

#include <algorithm>
#include <deque>
#include <mutex>

#include <sluice/blocks/builder.hpp>
#include <sluice/blocks/mixed.hpp>
#include <sluice/blocks/typed.hpp>

#include "format.hpp"

namespace sluice::blocks {
namespace {

// These limit the memory and time that a template can cost.
constexpr std::size_t kPiecesMax = 4 * kColumnsMax;
constexpr std::size_t kRowPiecesMax = 4;
constexpr std::size_t kTemplateHeadersMax = 1024;

// After a failure, every read returns zero or nothing.
class BlockReader {
 public:
  explicit BlockReader(std::string_view bytes) : rest_(bytes) {}

  void require(bool condition) { is_valid_ = is_valid_ && condition; }
  [[nodiscard]] bool is_valid() const { return is_valid_; }
  [[nodiscard]] std::string_view rest() const { return rest_; }

  std::string_view bytes(std::uint64_t size) {
    require(size <= rest_.size());
    const std::string_view taken = rest_.substr(0, is_valid_ ? size : 0);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  template <typename T>
  T number() {
    T value = 0;
    if (const std::string_view taken = bytes(sizeof value); !taken.empty()) std::memcpy(&value, taken.data(), sizeof value);
    return value;
  }
  std::string_view text() { return bytes(number<std::uint32_t>()); }
  std::size_t count(std::size_t limit) {
    const auto value = number<std::uint32_t>();
    require(value <= std::min(limit, rest_.size()));
    return is_valid_ ? value : 0;
  }

  Pattern pattern(std::size_t columns) {
    Pattern pieces(count(pieces_left_));
    pieces_left_ -= pieces.size();
    for (Piece& piece : pieces) {
      piece.kind = static_cast<Piece::Kind>(number<std::uint8_t>());
      if (piece.kind == Piece::Kind::kLiteral) {
        piece.text = text();
        continue;
      }
      piece.number = number<std::uint64_t>();
      if (static_cast<std::uint8_t>(piece.kind) == kSteppedCounter) {
        piece = Piece::counter(piece.number, number<std::uint8_t>());
        require(piece.step > 1);
      }
      require(piece.kind <= Piece::Kind::kCounter && piece.number <= INT64_MAX);
      if (piece.kind == Piece::Kind::kCell) require(piece.number < columns);
      if (piece.kind == Piece::Kind::kRow) require(piece.number > 0 && piece.number <= columns && ++row_pieces_ <= kRowPiecesMax);
    }
    return pieces;
  }

 private:
  std::string_view rest_;
  std::size_t pieces_left_ = kPiecesMax;
  std::size_t row_pieces_ = 0;
  bool is_valid_ = true;
};

Template read_template(BlockReader& reader) {
  Template shape;
  shape.format = reader.number<std::uint16_t>();
  shape.origin_timestamp_us = reader.number<std::int64_t>();
  shape.columns.resize(reader.count(kColumnsMax));
  for (std::string& name : shape.columns) name = reader.text();
  const auto has_key = reader.number<std::uint8_t>();
  reader.require(has_key <= 1 && !shape.columns.empty());
  if (has_key != 0) shape.key = reader.pattern(shape.columns.size());
  shape.payload = reader.pattern(shape.columns.size());
  shape.headers.resize(reader.count(kTemplateHeadersMax));
  for (HeaderPattern& header : shape.headers) {
    header.name = reader.text();
    header.value = reader.pattern(shape.columns.size());
  }
  return shape;
}

// Fills in the column's counts. Returns whether its tags are valid and cover exactly its text. The inner loop has no branch, and its
// counts are as narrow as a tag, so it vectorizes well.
template <typename Tag, typename Sum>
bool survey_tags(Column& column) {
  constexpr std::size_t kChunk = 224;
  std::uint64_t length = 0;
  std::uint32_t bare_cells = 0;
  Tag largest = 0;
  const std::size_t rows = column.tags.size() / sizeof(Tag);
  for (std::size_t first = 0; first < rows; first += kChunk) {
    Sum sum = 0;
    Tag nulls = 0;
    Tag bare = 0;
    Tag quoted = 0;
    Tag typed = 0;
    const std::size_t end = std::min(rows, first + kChunk);
    for (std::size_t row = first; row < end; ++row) {
      Tag tag = 0;
      std::memcpy(&tag, column.tags.data() + row * sizeof tag, sizeof tag);
      sum = static_cast<Sum>(sum + (tag >> 2));
      nulls = static_cast<Tag>(nulls + Tag{tag == 0});
      bare = static_cast<Tag>(bare + Tag{(tag & 3) == 1});
      quoted = static_cast<Tag>(quoted + Tag{(tag & 3) == 2});
      typed = static_cast<Tag>(typed + Tag{(tag & 3) == 3});
      largest = tag > largest ? tag : largest;
    }
    length += sum;
    bare_cells += bare;
    column.null_cells += nulls;
    column.quoted_cells += quoted;
    column.typed_cells += typed;
  }
  column.longest_cell = static_cast<std::uint32_t>(largest >> 2);
  return length == column.text.size() && column.null_cells + bare_cells + column.quoted_cells + column.typed_cells == rows;
}

Column read_column(BlockReader& reader, std::uint32_t rows) {
  Column column;
  column.encoding = static_cast<Encoding>(reader.number<std::uint8_t>());
  reader.require(column.encoding <= Encoding::kBytes);
  column.tag_bytes = reader.number<std::uint8_t>();
  column.tags = reader.bytes(std::uint64_t{rows} * column.tag_bytes);
  column.text = reader.text();
  reader.require((column.tag_bytes == 1 && survey_tags<std::uint8_t, std::uint16_t>(column)) ||
                 (column.tag_bytes == 2 && survey_tags<std::uint16_t, std::uint32_t>(column)) ||
                 (column.tag_bytes == 4 && survey_tags<std::uint32_t, std::uint64_t>(column)));
  return column;
}

// The bytes that JSON's escapes add to the text. A chunk's sum fits into a byte, so the inner loop vectorizes well.
std::uint64_t escape_bytes(std::string_view text) {
  constexpr std::size_t kChunk = 48;
  const auto added = [](char c) {
    const auto byte = static_cast<std::uint8_t>(c);
    const unsigned is_short =
        unsigned{byte == '"'} | unsigned{byte == '\\'} | (unsigned{byte >= '\b'} & unsigned{byte <= '\r'} & unsigned{byte != '\v'});
    const unsigned is_long = unsigned{byte < ' '} & (is_short ^ 1U);
    return static_cast<std::uint8_t>(is_short + is_long * 5);
  };
  std::uint64_t total = 0;
  for (; text.size() >= kChunk; text.remove_prefix(kChunk)) {
    const char* const chunk = text.data();
    std::uint8_t sum = 0;
    for (std::size_t i = 0; i < kChunk; ++i) sum = static_cast<std::uint8_t>(sum + added(chunk[i]));
    total += sum;
  }
  for (const char c : text) total += added(c);
  return total;
}

// Skips whole chunks that need no escapes, which is cheaper than counting those.
std::string_view after_plain_chunks(std::string_view text) {
  constexpr std::size_t kChunk = 512;
  for (; text.size() >= kChunk; text.remove_prefix(kChunk)) {
    const char* const chunk = text.data();
    std::uint8_t least = UINT8_MAX;  // 0 after a quote, a backslash or a byte below 32
    for (std::size_t i = 0; i < kChunk; ++i) {
      const auto byte = static_cast<std::uint8_t>(chunk[i]);
      least = std::min(least, static_cast<std::uint8_t>(byte ^ '"'));
      least = std::min(least, static_cast<std::uint8_t>(byte ^ '\\'));
      least = std::min(least, static_cast<std::uint8_t>(byte & 0xE0));
    }
    if (least == 0) break;
  }
  return text;
}

struct Extent {
  std::uint64_t total = 0;
  std::uint64_t row_bound = 0;
};

Extent expanded_extent(const Column& column, std::uint32_t rows) {
  std::uint64_t escapes = column.quoted_cells == 0 ? 0 : escape_bytes(after_plain_chunks(column.text));
  if (escapes > 0 && column.null_cells + column.quoted_cells < rows) {
    Cursor cursor = column.cursor();
    for (std::uint32_t row = 0; row < rows; ++row) {
      if (const Cell cell = cursor.next(); cell.kind == CellKind::kBare) escapes -= escape_bytes(cell.text);
    }
  }
  return {column.text.size() + escapes + column.null_cells * kNullText.size() + column.quoted_cells * std::uint64_t{2},
          std::min(column.longest_cell + escapes, column.longest_cell * kEscapedByteMax) + kNullText.size()};
}

// An upper bound for a column with typed cells, or nothing if one is malformed.
std::optional<Extent> typed_extent(const Column& column, std::uint32_t rows) {
  const std::uint64_t size = fixed_size(column.encoding);
  Extent extent{column.null_cells * kNullText.size(), kNullText.size()};
  // Then every cell has the type's size, and any such bytes are a value.
  if (size > 0 && column.null_cells + column.typed_cells == rows && column.longest_cell == size &&
      column.text.size() == size * column.typed_cells) {
    const std::uint64_t bound = expansion_bound(column.encoding, column.text.substr(0, size));
    return Extent{extent.total + (bound * column.typed_cells), bound};
  }
  Cursor cursor = column.cursor();
  for (std::uint32_t row = 0; row < rows; ++row) {
    const Cell cell = cursor.next();
    std::uint64_t bound = cell.text.size();
    if (cell.kind == CellKind::kQuoted) bound += escape_bytes(cell.text) + 2;
    if (cell.kind == CellKind::kTyped) {
      bound = expansion_bound(column.encoding, cell.text);
      if (!is_allowed_expansion(bound, cell.text.size())) return std::nullopt;
    }
    extent = {extent.total + bound, std::max(extent.row_bound, bound)};
  }
  return extent;
}

// The column with text in place of its typed cells. The result points into `bytes`.
Column print_column(const Column& stored, std::uint32_t rows, std::string& bytes) {
  constexpr std::size_t kTagBytes = sizeof(std::uint32_t);
  bytes.resize(rows * kTagBytes);
  std::string buffer;
  Cursor cursor = stored.cursor();
  for (std::uint32_t row = 0; row < rows; ++row) {
    Cell cell = cursor.next();
    if (cell.kind == CellKind::kTyped) cell = text_cell(stored.encoding, cell.text, buffer);
    const std::uint32_t tag = static_cast<std::uint32_t>(cell.text.size() << 2) | static_cast<std::uint32_t>(cell.kind);
    std::memcpy(bytes.data() + (row * kTagBytes), &tag, kTagBytes);
    bytes += cell.text;
  }
  const std::string_view all = bytes;
  Column column{.tags = all.substr(0, rows * kTagBytes), .text = all.substr(rows * kTagBytes), .tag_bytes = kTagBytes};
  survey_tags<std::uint32_t, std::uint64_t>(column);
  return column;
}

std::vector<Cursor> cursors_at(std::span<const Column> columns, std::uint32_t row) {
  std::vector<Cursor> all;
  all.reserve(columns.size());
  for (const Column& column : columns) all.push_back(column.cursor(row));
  return all;
}

// The digits of a counter's first `rows` values.
std::uint64_t counter_digits(std::uint64_t first, std::uint64_t step, std::uint32_t rows) {
  const std::uint64_t last = first + step * (rows - 1);
  std::uint64_t digits = rows;
  for (std::uint64_t power = 10; power <= last; power *= 10) digits += (last - std::max(first, power)) / step + 1;
  return digits;
}

}  // namespace

std::string_view to_string(ParseError error) {
  if (error == ParseError::kTooLarge) return "the row block would expand to more than 24 MiB";
  return error == ParseError::kNewerVersion ? "the row block has a newer format" : "the row block is malformed";
}

std::uint32_t row_count(std::string_view bytes) {
  BlockReader reader(bytes);
  reader.bytes(sizeof kFormatVersion);
  return reader.number<std::uint32_t>();
}

Cursor Column::cursor(std::uint32_t row) const {
  Cursor at(tags.data(), tag_bytes, text.data(), encoding);
  for (; row > 0; --row) at.next();
  return at;
}

std::vector<Cursor> Block::cursors(std::uint32_t row) const {
  return cursors_at(columns(), row);
}

std::vector<Cursor> Block::stored_cursors(std::uint32_t row) const {
  return cursors_at(columns_, row);
}

struct Block::Printed {
  std::mutex mutex;
  std::vector<Column> columns;
  std::deque<std::string> bytes;
};

std::span<const Column> Block::printed_columns() const {
  const std::scoped_lock lock(printed_->mutex);
  for (const Column& column : stored_columns().subspan(printed_->columns.size()))
    printed_->columns.push_back(column.typed_cells == 0 ? column : print_column(column, rows_, printed_->bytes.emplace_back()));
  return printed_->columns;
}

std::optional<Block> Block::parse(std::string_view bytes, ParseError* error) {
  const auto refuse = [&](ParseError why) {
    if (error != nullptr) *error = why;
    return std::nullopt;
  };
  BlockReader reader(bytes);
  const auto version = reader.number<std::uint8_t>();
  if (version > kFormatVersion && version != kMixedVersion) return refuse(ParseError::kNewerVersion);
  Block block;
  block.bytes_ = bytes;
  const std::uint32_t rows = block.rows_ = reader.number<std::uint32_t>();
  if (bytes.size() > kExpandedBytesMax || rows > kExpandedBytesMax / kRowOverheadBytes) return refuse(ParseError::kTooLarge);
  if (version == kMixedVersion) {
    if (const auto why = block.read_parts()) return refuse(*why);
    return block;
  }
  reader.require(version == kFormatVersion && rows > 0);
  block.shape_ = read_template(reader);
  block.columns_.resize(block.shape_.columns.size());
  for (Column& column : block.columns_) column = read_column(reader, rows);
  if (!reader.is_valid() || reader.rest() != kPadding) return refuse(ParseError::kMalformed);

  std::vector<Extent> columns;
  columns.reserve(block.columns_.size());
  for (const Column& column : block.columns_) {
    const std::optional<Extent> extent = column.typed_cells == 0 ? expanded_extent(column, rows) : typed_extent(column, rows);
    if (!extent) return refuse(ParseError::kMalformed);
    columns.push_back(*extent);
    if (column.typed_cells > 0 && !block.printed_) block.printed_ = std::make_shared<Printed>();
  }
  std::uint64_t cells = 0;  // an empty cell costs time, but no bytes
  for_each_part(block.shape_, [&](Piece::Kind kind, std::uint64_t number, std::string_view text, std::uint8_t step = 1) {
    Extent part{text.size() * rows, text.size()};
    if (kind == Piece::Kind::kCounter) part = {counter_digits(number, step, rows), kCounterDigitsMax};
    if (kind == Piece::Kind::kCell) {
      part = columns[number];
      cells += rows;
    }
    block.record_bytes_ += part.total;
    block.row_bytes_bound_ += part.row_bound;
  });
  if (std::max(block.expanded_bytes(), cells) > kExpandedBytesMax) return refuse(ParseError::kTooLarge);
  return block;
}

std::int64_t Block::origin_timestamp_us(std::uint32_t row) const {
  std::int64_t time = shape_.origin_timestamp_us;
  if (is_mixed()) std::memcpy(&time, timestamps_.data() + row * sizeof time, sizeof time);
  return time;
}

std::optional<ParseError> Block::read_parts() {
  BlockReader reader(bytes_);
  reader.bytes(sizeof kMixedVersion + sizeof rows_);
  selectors_ = reader.bytes(rows_);
  timestamps_ = reader.bytes(rows_ * sizeof(std::int64_t));
  std::vector<std::uint32_t> selected(kPartsMax);
  for (const char selector : selectors_) ++selected[static_cast<std::uint8_t>(selector)];
  std::uint32_t rows = 0;
  for (std::size_t left = reader.count(kPartsMax); left > 0; --left) {
    const auto has_payload = reader.number<std::uint8_t>();
    const std::string_view encoded = reader.text();
    ParseError error = ParseError::kMalformed;
    if (blocks::is_mixed(encoded) || row_count(encoded) != selected[parts_.size()]) return error;
    std::optional<Block> part = parse(encoded, &error);
    if (!part) return error;
    part->has_tombstones_ = has_payload == 0;
    reader.require(has_payload == 1 || (has_payload == 0 && part->shape_.payload.empty()));
    rows += part->rows_;
    record_bytes_ += part->record_bytes_;
    row_bytes_bound_ = std::max(row_bytes_bound_, part->row_bytes_bound_);
    if (expanded_bytes() > kExpandedBytesMax) return ParseError::kTooLarge;
    parts_.push_back(*std::move(part));
  }
  if (!reader.is_valid() || !reader.rest().empty() || rows == 0 || rows != rows_) return ParseError::kMalformed;
  shape_.origin_timestamp_us = INT64_MAX;
  for (std::uint32_t row = 0; row < rows_; ++row)
    shape_.origin_timestamp_us = std::min(shape_.origin_timestamp_us, origin_timestamp_us(row));
  return std::nullopt;
}

}  // namespace sluice::blocks
