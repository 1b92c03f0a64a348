// SPDX-License-Identifier: Apache-2.0
// A row block: records of one shape, stored as a template and columns. docs/internals/row-blocks.md has the format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::blocks {

// The most that the rows of a block may expand to, counting kRowOverheadBytes for each.
inline constexpr std::uint64_t kExpandedBytesMax = 24U << 20;
inline constexpr std::uint64_t kRowOverheadBytes = 48;
// A template with fewer rows costs more than it saves. The host expands a smaller block, unless it follows another block of the same poll.
inline constexpr std::uint32_t kUsefulRowsMin = 16;

// A null cell expands to `null`, a bare one to its text, and a quoted one to its text as a JSON string.
// The text can be any bytes: a sink must not assume that a bare cell is a JSON value, or that a cell is UTF-8.
// Only Block::stored_columns() has typed cells; see <sluice/blocks/typed.hpp>.
enum class CellKind : std::uint8_t { kNull = 0, kBare = 1, kQuoted = 2, kTyped = 3 };

// The type of a column's typed cells. The numbers are stored.
enum class Encoding : std::uint8_t {
  kText,  // the column has no typed cells
  kBool,
  kInt16,
  kInt32,
  kInt64,
  kFloat,
  kDouble,
  kNumeric,
  kDate,
  kTime,
  kTimestamp,
  kTimestampTz,
  kUuid,
  kBytes,
};

struct Cell {
  CellKind kind = CellKind::kNull;
  std::string_view text{};

  friend bool operator==(const Cell&, const Cell&) = default;
};

// A part of a key, a payload or a header's value.
struct Piece {
  enum class Kind : std::uint8_t { kLiteral = 0, kCell = 1, kRow = 2, kCounter = 3 };
  Kind kind = Kind::kLiteral;
  std::uint64_t number = 0;
  std::string text{};
  std::uint8_t step = 1;  // of a counter; not 0

  [[nodiscard]] static Piece literal(std::string_view bytes) { return {Kind::kLiteral, 0, std::string(bytes)}; }
  [[nodiscard]] static Piece cell(std::size_t column) { return {Kind::kCell, column}; }
  // The first `columns` columns as a compact JSON object.
  [[nodiscard]] static Piece row(std::size_t columns) { return {Kind::kRow, columns}; }
  // The decimal number `first` plus `step` times the row's index. `first` is below 2^63.
  [[nodiscard]] static Piece counter(std::uint64_t first, std::uint8_t step = 1) { return {Kind::kCounter, first, {}, step}; }

  friend bool operator==(const Piece&, const Piece&) = default;
};
using Pattern = std::vector<Piece>;

[[nodiscard]] bool is_constant(const Pattern& pattern);

struct HeaderPattern {
  std::string name{};
  Pattern value{};

  friend bool operator==(const HeaderPattern&, const HeaderPattern&) = default;
};

struct Template {
  std::vector<std::string> columns{};  // at least one; only Piece::row uses the names, which may repeat
  std::optional<Pattern> key{};
  Pattern payload{};
  std::vector<HeaderPattern> headers{};
  std::int64_t origin_timestamp_us = 0;
  std::uint16_t format = 0;  // SLUICE_FORMAT_*

  [[nodiscard]] bool has_constant_headers() const;
  // Whether each payload is exactly a JSON object of all columns, and their names are distinct.
  [[nodiscard]] bool is_plain_row() const;
  // Whether each payload is `prefix`, then such an object, then only literals and counters. A snapshot's change events have this shape.
  [[nodiscard]] bool has_row_after(std::string_view prefix) const;

  friend bool operator==(const Template&, const Template&) = default;
};

// Reads the cells of one column in order. The caller must not read beyond the block's last row.
class Cursor {
 public:
  Cursor() = default;
  Cursor(const char* tags, std::uint32_t tag_bytes, const char* text, Encoding encoding = Encoding::kText)
      : tags_(tags), text_(text), tag_bytes_(tag_bytes), mask_(UINT32_MAX >> (32 - 8 * tag_bytes)), encoding_(encoding) {}

  [[nodiscard]] Encoding encoding() const { return encoding_; }

  Cell next() {
    std::uint32_t tag = 0;
    std::memcpy(&tag, tags_, sizeof tag);  // the block's padding makes this safe
    tag &= mask_;
    tags_ += tag_bytes_;
    const std::string_view text(text_, tag >> 2);
    text_ += text.size();
    return {static_cast<CellKind>(tag & 3), text};
  }

 private:
  const char* tags_ = nullptr;
  const char* text_ = nullptr;
  std::uint32_t tag_bytes_ = 0;
  std::uint32_t mask_ = 0;
  Encoding encoding_ = Encoding::kText;
};

struct Column {
  std::string_view tags{};  // for each cell, 4 * length + kind, little-endian
  std::string_view text{};  // of all cells, without separators
  std::uint32_t tag_bytes = 1;
  std::uint32_t null_cells = 0;
  std::uint32_t quoted_cells = 0;
  std::uint32_t longest_cell = 0;
  std::uint32_t typed_cells = 0;
  Encoding encoding = Encoding::kText;

  // Takes time in proportion to `row`.
  [[nodiscard]] Cursor cursor(std::uint32_t row = 0) const;
};

enum class ParseError : std::uint8_t { kMalformed, kNewerVersion, kTooLarge };
[[nodiscard]] std::string_view to_string(ParseError error);

// The rows of an encoded block, without validating it.
[[nodiscard]] std::uint32_t row_count(std::string_view bytes);

// A validated block. It refers to the parsed bytes.
class Block {
 public:
  [[nodiscard]] static std::optional<Block> parse(std::string_view bytes, ParseError* error = nullptr);

  [[nodiscard]] std::string_view bytes() const { return bytes_; }
  [[nodiscard]] std::uint32_t rows() const { return rows_; }
  [[nodiscard]] const Template& shape() const { return shape_; }
  // The columns with text in place of typed cells. The first call prints those; the text lives as long as the block or a copy of it.
  [[nodiscard]] std::span<const Column> columns() const { return printed_ ? printed_columns() : columns_; }
  // A cursor at `row` for each column.
  [[nodiscard]] std::vector<Cursor> cursors(std::uint32_t row = 0) const;
  // The same for a reader that handles typed cells.
  [[nodiscard]] std::span<const Column> stored_columns() const { return columns_; }
  [[nodiscard]] std::vector<Cursor> stored_cursors(std::uint32_t row = 0) const;

  // The size of all expanded keys, payloads and headers. As in the log, a header counts its name, its value and six bytes.
  // It is exact without typed cells, and otherwise an upper bound.
  [[nodiscard]] std::uint64_t record_bytes() const { return record_bytes_; }
  [[nodiscard]] std::uint64_t expanded_bytes() const { return record_bytes_ + rows_ * kRowOverheadBytes; }
  // No expanded row is larger.
  [[nodiscard]] std::uint64_t row_bytes_bound() const { return row_bytes_bound_; }

  // A mixed block interleaves the rows of ordinary blocks; see <sluice/blocks/mixed.hpp>. It has no columns of its own, and its template
  // has only the earliest origin timestamp.
  [[nodiscard]] bool is_mixed() const { return !parts_.empty(); }
  // An ordinary block is its own only part.
  [[nodiscard]] std::span<const Block> parts() const {
    return is_mixed() ? std::span<const Block>(parts_) : std::span<const Block>(this, 1);
  }
  [[nodiscard]] std::size_t part_of(std::uint32_t row) const { return is_mixed() ? static_cast<std::uint8_t>(selectors_[row]) : 0; }
  [[nodiscard]] std::int64_t origin_timestamp_us(std::uint32_t row) const;
  // Whether the rows have no payload. Only a part of a mixed block can have tombstones.
  [[nodiscard]] bool has_tombstones() const { return has_tombstones_; }

 private:
  struct Printed;

  Block() = default;
  [[nodiscard]] std::span<const Column> printed_columns() const;

  // Returns the error, if there is one.
  [[nodiscard]] std::optional<ParseError> read_parts();

  std::vector<Block> parts_;
  std::string_view selectors_;
  std::string_view timestamps_;
  bool has_tombstones_ = false;

  std::string_view bytes_;
  std::uint32_t rows_ = 0;
  Template shape_;
  std::vector<Column> columns_;
  std::shared_ptr<Printed> printed_;  // null without typed cells
  std::uint64_t record_bytes_ = 0;
  std::uint64_t row_bytes_bound_ = 0;
};

}  // namespace sluice::blocks
