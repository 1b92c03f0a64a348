// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_scanner.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <span>
#include <utility>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

namespace sluice::readers {
namespace {

// Yields the positions of two characters in a line.
class CsvMarks {
 public:
  using Vector = CsvScanner::Vector;

  CsvMarks(std::string_view line, Vector first, Vector second) : line_(line), first_(first), second_(second), bits_(window_bits()) {}

  // Returns the size of the line after the last mark.
  std::size_t next() {
    while (bits_ == 0) {
      window_ += kWindowBytes;
      if (window_ >= line_.size()) return line_.size();
      bits_ = window_bits();
    }
    const auto bit = static_cast<std::size_t>(std::countr_zero(bits_));
    bits_ &= bits_ - 1;
    return window_ + bit;
  }

 private:
  static constexpr std::size_t kWindowBytes = 64;
  static_assert(std::endian::native == std::endian::little);

  // Bit i is set if byte i is a mark.
  [[nodiscard]] std::uint64_t vector_bits(const char* from, std::size_t size = sizeof(Vector)) const {
    Vector bytes{};
    std::memcpy(&bytes, from, size);
    const auto marks = (bytes == first_) | (bytes == second_);
#ifdef __SSE2__
    return static_cast<unsigned>(_mm_movemask_epi8(std::bit_cast<__m128i>(marks)));
#else
    const auto halves = std::bit_cast<std::array<std::uint64_t, 2>>(marks);
    // Each byte keeps a different bit, and the product adds them up in the highest byte.
    const auto gather = [](std::uint64_t half) { return (half & 0x8040201008040201) * 0x0101010101010101 >> 56; };
    return gather(halves[0]) | gather(halves[1]) << 8;
#endif
  }

  [[nodiscard]] std::uint64_t window_bits() const {
    if (line_.size() < sizeof(Vector)) return vector_bits(line_.data(), line_.size());
    if (const char* const from = line_.data() + window_; window_ + kWindowBytes <= line_.size())
      return vector_bits(from) | vector_bits(from + 16) << 16 | vector_bits(from + 32) << 32 | vector_bits(from + 48) << 48;
    std::uint64_t bits = 0;
    for (std::size_t at = window_; at < line_.size(); at += sizeof(Vector)) {
      // The last vector overlaps the previous one, so nothing is read beyond the line.
      const std::size_t from = std::min(at, line_.size() - sizeof(Vector));
      bits |= vector_bits(line_.data() + from) >> (at - from) << (at - window_);
    }
    return bits;
  }

  std::string_view line_;
  Vector first_;
  Vector second_;
  std::size_t window_ = 0;
  std::uint64_t bits_;
};

// Inlining it would cost the loop of split() its registers.
[[gnu::noinline]] bool is_null_marker(const CsvDialect& dialect, std::string_view text) {
  return std::ranges::count(dialect.null_values, text) > 0;
}

}  // namespace

CsvScanner::CsvScanner(CsvDialect dialect)
    : dialect_(std::move(dialect)), delimiters_(Vector{} + dialect_.delimiter), quotes_(dialect_.quoting ? Vector{} + '"' : delimiters_) {
  for (const std::string& marker : dialect_.null_values) null_bytes_max_ = std::max(null_bytes_max_, marker.size());
}

bool CsvScanner::split(std::string_view line, std::vector<CsvCell>& cells) {
  if (dialect_.trim_spaces || line.empty() || (dialect_.escape != '\0' && line.find(dialect_.escape) != std::string_view::npos))
    return false;
  undoubled_.clear();
  CsvMarks marks(line, delimiters_, quotes_);
  // Most rows are as wide as the last one, so its cells are overwritten.
  std::span<CsvCell> known = cells;
  const auto is_quote = [line](std::size_t at) { return at < line.size() && line[at] == '"'; };
  for (std::size_t start = 0, count = 0; count < CsvParser::kFieldsMax; ++count) {
    // Filling the cell in place is measurably faster than copying one.
    if (count == known.size()) [[unlikely]] {
      cells.emplace_back();
      known = cells;
    }
    CsvCell& cell = known[count];
    std::size_t end = marks.next();
    if (end == start && is_quote(end)) [[unlikely]] {
      // A doubled quote ends one quoted part and starts the next.
      std::size_t parts = 0;
      for (; is_quote(end); ++parts) {
        std::size_t closing = marks.next();
        while (closing < line.size() && !is_quote(closing)) closing = marks.next();
        end = marks.next();
        if (end != closing + 1) return false;
      }
      cell.text = {line.data() + start + 1, end - start - 2};
      cell.is_null = false;
      if (parts > 1) {
        undoubled_.reserve(line.size());  // so that earlier cells never move
        cell.text = undouble_quotes(cell.text);
      }
    } else {
      while (is_quote(end)) end = marks.next();
      const std::string_view text(line.data() + start, end - start);
      cell.text = text;
      cell.is_null = text.size() <= null_bytes_max_ && is_null_marker(dialect_, text);
    }
    if (end == line.size()) {
      cells.resize(count + 1);
      return true;
    }
    start = end + 1;
  }
  return false;
}

std::string_view CsvScanner::undouble_quotes(std::string_view text) {
  const std::size_t start = undoubled_.size();
  for (std::size_t quote = text.find('"'); quote != std::string_view::npos; quote = text.find('"')) {
    undoubled_ += text.substr(0, quote + 1);
    text.remove_prefix(quote + 2);
  }
  undoubled_ += text;
  return std::string_view(undoubled_).substr(start);
}

}  // namespace sluice::readers
