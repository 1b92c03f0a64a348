// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/survey_input.hpp"

#include <cstring>

#include <sluice/size.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/readers/detection.hpp"
#include "connectors/lib/readers/reader.hpp"
#include "connectors/lib/readers/survey/problem.hpp"

namespace sluice::readers {
namespace {

constexpr std::size_t kSurveyChunkBytes = 128 << 10;
constexpr std::size_t kSampleLines = 300;
constexpr std::size_t kSampleLinesMin = 8;
constexpr std::size_t kSampleBytesMax = 1 << 20;

bool is_ascii_line(std::string_view line) {
  std::uint64_t bits = 0;
  if (line.size() < sizeof(bits)) return std::ranges::all_of(line, [](unsigned char c) { return c < 0x80; });
  std::memcpy(&bits, line.data() + line.size() - sizeof(bits), sizeof(bits));
  for (std::uint64_t word = 0; line.size() > sizeof(word); line.remove_prefix(sizeof(word))) {
    std::memcpy(&word, line.data(), sizeof(word));
    bits |= word;
  }
  return (bits & 0x8080808080808080) == 0;
}

}  // namespace

InputBytes::InputBytes(const SurveyInput& input) : input_(input) {
  fill();
  if (const Compression format = compression_of_content(stored_); includes(input.compression, format)) decompressor_.emplace(format);
  while (head_.size() < kDetectionWindowBytes) {
    const std::string_view chunk = read();
    if (chunk.empty()) break;
    head_ += chunk;
  }
}

void InputBytes::fill() {
  if (!stored_.empty() || offset_ >= input_.size) return;
  stored_ = input_.read(offset_, input_.size - offset_);
  offset_ += stored_.size();
}

std::string_view InputBytes::read() {
  fill();
  const std::string_view chunk = decompressor_ ? decompress() : std::exchange(stored_, {});
  if (input_.on_content) input_.on_content(content_offset_, chunk);
  content_offset_ += chunk.size();
  return chunk;
}

std::string_view InputBytes::decompress() {
  output_.resize(kSurveyChunkBytes);
  while (true) {
    if (const std::size_t size = decompressor_->read(stored_, output_.data(), output_.size()); size > 0) return {output_.data(), size};
    fill();
    if (!stored_.empty()) continue;
    if (!decompressor_->complete()) throw std::runtime_error("the compressed data is truncated");
    return {};
  }
}

std::string_view InputBytes::next() {
  return std::exchange(has_given_head_, true) ? read() : head_;
}

InputLines::InputLines(InputBytes& bytes, const Options& options, bool guesses_encoding, bool skips_long_lines)
    : bytes_(bytes),
      options_(options),
      decoder_(options.lines),
      bytes_fed_(bytes.head().size()),
      guesses_encoding_(guesses_encoding && options.lines.encoding == "auto"),
      skips_long_lines_(skips_long_lines) {
  decoder_.feed(bytes_.next());
}

const std::vector<SampleLine>& InputLines::sample(std::size_t lines_min) {
  std::size_t counted = 0;
  for (std::size_t bytes = 0; counted < kSampleLines && bytes < kSampleBytesMax * (counted < kSampleLinesMin ? 16 : 1) && read();) {
    const bool is_wanted = sample_.size() + 1 >= lines_min;
    sample_.push_back({std::string(is_wanted ? text : ""), crlf, is_valid});
    bytes += sample_.back().text.size() + sizeof(SampleLine);
    if (is_wanted && !text.empty()) ++counted;
  }
  return sample_;
}

bool InputLines::next() {
  if (number >= sample_.size()) {
    if (!read()) return false;
    ++number;
    return true;
  }
  const SampleLine& line = sample_[number++];
  text = line.text;
  crlf = line.crlf;
  is_valid = line.is_valid;
  return true;
}

bool InputLines::read() {
  while (!has_ended_) {
    if (const std::optional<DecodedLine> line = decoder_.next()) {
      ++lines_read_;
      // The decoder has dropped more than a line end: the byte order mark of UTF-8.
      if (line->end_offset - std::exchange(line_end_, line->end_offset) > line->full_bytes + 2) has_utf8_ = true;
      if (line->cut && !skips_long_lines_) refuse_long_line(lines_read_);
      text = line->cut ? "" : line->text;
      crlf = line->crlf;
      is_valid = true;
      if (!is_ascii_line(text)) check_encoding();
      return true;
    }
    // The margin is for a byte order mark, a carriage return and a part of a newline.
    if (!skips_long_lines_ && decoder_.pending_bytes() > options_.lines.max_line_bytes + 16) refuse_long_line(lines_read_ + 1);
    has_ended_ = is_finishing_;
    if (has_ended_) break;
    const std::string_view chunk = bytes_.next();
    bytes_fed_ += chunk.size();
    is_finishing_ = chunk.empty();
    has_ended_ = is_finishing_ && may_continue;
    if (has_ended_) break;
    is_finishing_ ? decoder_.finish() : decoder_.feed(chunk);
  }
  if (is_western_ && (has_utf8_ || (line_end_ < bytes_fed_ && !may_continue) || !western_.is_clear())) throw UnclearEncoding();
  return false;
}

void InputLines::refuse_long_line(std::uint64_t line) const {
  constexpr Size kSettingMax = 64 * kMiB;
  const Size limit{options_.lines.max_line_bytes};
  if (!options_.has_line_setting || limit.bytes >= kSettingMax.bytes)
    throw Problem(line, "the line is longer than the limit of " + format_size(limit));
  const Choice raise{"the line is one row", {"max_line_bytes=" + format_size(kSettingMax)}};
  throw Problem(line, "the line is longer than max_line_bytes (" + format_size(limit) + ")", {raise});
}

void InputLines::check_encoding() {
  is_valid = is_utf8(text);
  if (is_valid && is_western_) throw UnclearEncoding();
  has_utf8_ = has_utf8_ || is_valid;
  if (has_utf8_ || !guesses_encoding_) return;
  if (!western_.decode(text, converted_)) throw UnclearEncoding();
  text = converted_;
  is_valid = is_western_ = true;
}

}  // namespace sluice::readers
