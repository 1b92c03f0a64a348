// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/blocks/block.hpp>

namespace sluice::blocks {

// A row with more text or columns must be appended as a record. With these limits, a builder that is not full can always take a row.
inline constexpr std::size_t kRowTextBytesMax = 256U << 10;
inline constexpr std::size_t kColumnsMax = 8192;

// Collects rows, and encodes them as a block. Reuse it, because it keeps its buffers.
class Builder {
 public:
  // Drops all rows.
  void reset(Template shape);
  // Until finish(), the caller may change the template's counters, literals and timestamp.
  [[nodiscard]] Template& shape() { return shape_; }

  // Call it exactly once for each column, then end_row(). A null cell has no text.
  void add(std::size_t column, CellKind kind, std::string_view text = {}) {
    Buffer& to = columns_[column];
    if (text.size() > to.text.size() - to.used) grow(to, text.size());
    if (!text.empty()) std::memcpy(to.text.data() + to.used, text.data(), text.size());
    to.used += text.size();
    to.tags.push_back(static_cast<std::uint32_t>(text.size() << 2) | static_cast<std::uint32_t>(kind));
    text_bytes_ += text.size();
  }
  // As add(), for bytes that satisfy is_typed_cell(). All typed cells of a column must have one encoding.
  void add_typed(std::size_t column, Encoding encoding, std::string_view bytes) {
    columns_[column].encoding = encoding;
    add(column, CellKind::kTyped, bytes);
  }
  void end_row() { ++rows_; }
  // Keeps the first `rows` rows. truncate(rows()) drops the cells of an unfinished row.
  void truncate(std::uint32_t rows);

  [[nodiscard]] std::uint32_t rows() const { return rows_; }
  [[nodiscard]] std::size_t text_bytes() const { return text_bytes_; }
  // True at about 1 MiB, or earlier if the rows could otherwise expand beyond kExpandedBytesMax.
  [[nodiscard]] bool is_full() const { return rows_ >= rows_max_ || text_bytes_ >= text_bytes_max_; }

  // Replaces `out` with the block, and drops the rows. Requires at least one row.
  void finish(std::string& out);

 private:
  struct Buffer {
    std::vector<std::uint32_t> tags{};
    std::string text{};
    std::size_t used = 0;
    Encoding encoding = Encoding::kText;
  };

  static void grow(Buffer& buffer, std::size_t more);

  Template shape_;
  std::vector<Buffer> columns_;
  std::uint32_t rows_ = 0;
  std::uint32_t rows_max_ = 0;
  std::size_t text_bytes_ = 0;
  std::size_t text_bytes_max_ = 0;
};

}  // namespace sluice::blocks
