// SPDX-License-Identifier: Apache-2.0
// Splits text into lines. Files, request bodies and standard input all use it, so the same bytes give the same records everywhere.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace sluice {

// The input cannot be read as text. what() names the cause; the caller adds the name of the input.
class TextError : public std::runtime_error {
 public:
  enum class Cause : std::uint8_t { kCompressed, kLineTooLong, kUnknownEncoding };

  TextError(Cause cause, const std::string& message) : std::runtime_error(message), cause_(cause) {}
  [[nodiscard]] Cause cause() const { return cause_; }

 private:
  Cause cause_;
};

// Returns "gzip", "zstd", "xz", "bzip2", "lz4", "zip" or "compress" if the input starts with that format's signature, otherwise "".
[[nodiscard]] std::string_view detect_compression(std::string_view head);

// Throws TextError unless `encoding` is valid for LineOptions::encoding.
void validate_encoding(std::string_view encoding);

// Converts a whole document to UTF-8 and drops its byte order mark (BOM). Line ends and NUL bytes stay. Throws TextError.
[[nodiscard]] std::string decode_text(std::string_view bytes, std::string_view encoding = "auto");

struct LineOptions {
  // Counted in input bytes, without the BOM and the line end.
  std::size_t max_line_bytes = 1024 * 1024;
  // False: a longer line or run of NUL bytes throws as soon as the limit is passed. True: the line is returned cut to the limit.
  bool cut_long_lines = false;
  // "auto" detects UTF-16 and UTF-32 and passes other bytes through. "binary" detects nothing and keeps BOMs and NUL bytes. Any other
  // value is an iconv name, such as "windows-1252"; a BOM overrides it. Bytes that cannot be converted become U+FFFD.
  std::string encoding = "auto";
};

struct DecodedLine {
  std::string_view text = {};    // valid until the next call to the decoder
  std::uint64_t full_bytes = 0;  // the length before cutting, counted like max_line_bytes
  std::uint64_t end_offset = 0;  // input offset of the next line
  bool cut = false;
  bool terminated = true;  // false for a last line without a newline
  bool crlf = false;       // it ends in CRLF; always false if lone CRs end lines
};

namespace detail {
class Transcoder;
}

// Yields lines without their LF or CRLF, and without a BOM or NUL bytes (a hole in a truncated file) at their start. Empty lines count.
// If the first line ends in a lone CR, every lone CR ends a line too; otherwise it is data, as in a progress bar.
// The result does not depend on how the input is divided into chunks. Memory is bounded by one chunk and one line. Not thread-safe.
//
//   decoder.feed(chunk);                             // for each chunk; decoder.finish() at the end of the input
//   while (const auto line = decoder.next()) use(line->text);
//
// Every function may throw TextError, after which the decoder must be discarded.
class LineDecoder {
 public:
  explicit LineDecoder(LineOptions options = {});
  LineDecoder(const LineDecoder&) = delete;
  LineDecoder& operator=(const LineDecoder&) = delete;
  ~LineDecoder();

  // Before the first feed: continues an input at an earlier end_offset. `head` is the start of that input; 16 bytes tell the encoding.
  // `after_return` says that a CR precedes the offset. It tells the kind of line end if `head` does not reach the second line.
  void resume(std::string_view head, std::uint64_t offset, bool after_return = false);
  // `chunk` must stay valid, and feed must not be called again, until next() has returned nothing.
  void feed(std::string_view chunk);
  // Marks the end of the input, so that next() also returns an unterminated last line. May directly follow feed.
  void finish();
  [[nodiscard]] std::optional<DecodedLine> next();

  // Length of the unterminated line held back, once next() has returned nothing.
  [[nodiscard]] std::uint64_t pending_bytes() const;
  [[nodiscard]] bool splits_at_return() const { return lone_return_ == LoneReturn::kLineEnd; }

 private:
  enum class LoneReturn : std::uint8_t { kUnknown, kData, kLineEnd };

  void detect(std::string_view head);
  void skip_hole();
  [[nodiscard]] std::size_t find_newline() const;
  // The first LF or lone CR. A CR at the very end is not yet known to be either.
  [[nodiscard]] std::size_t find_any_line_end(std::string_view text) const;
  void learn_line_end(std::string_view from_line_end);
  [[nodiscard]] std::string_view take(std::size_t bytes);
  void hold(std::string_view part);
  [[nodiscard]] DecodedLine make_line(std::string_view kept, std::uint64_t length, bool ends_with_return, bool terminated);
  [[noreturn]] void throw_too_long(std::string_view what) const;

  LineOptions options_;
  std::unique_ptr<detail::Transcoder> transcoder_;  // null until the encoding is known
  std::string_view input_;                          // whole code units that are not yet consumed
  std::string carry_;                               // too few bytes to detect the encoding or to fill a code unit
  std::string joined_;                              // carry_ and the chunk that followed it
  std::string held_;                                // the start of a line that spans chunks
  std::uint64_t held_length_ = 0;                   // includes bytes dropped beyond the limit
  bool held_ends_with_return_ = false;
  std::uint64_t hole_bytes_ = 0;
  std::uint64_t offset_ = 0;
  std::uint64_t lines_ = 0;
  bool finished_ = false;
  LoneReturn lone_return_ = LoneReturn::kUnknown;
};

}  // namespace sluice
