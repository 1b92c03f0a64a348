// SPDX-License-Identifier: Apache-2.0
#include <sluice/line_decoder.hpp>

#include <algorithm>
#include <utility>

#include <sluice/utf8.hpp>

#include "transcoder.hpp"

namespace sluice {
namespace {

// A BOM and a carriage return, which do not count against the line limit, take at most four bytes each.
constexpr std::size_t kLineFramingBytes = 8;

// Cuts before a UTF-8 character that the limit would split, so that text stays text.
std::size_t utf8_cut_point(std::string_view text, std::size_t limit) {
  for (std::size_t back = 1; back <= std::min<std::size_t>(3, limit); ++back) {
    if (utf8_character_bytes(text.substr(limit - back)) > back) return limit - back;
  }
  return limit;
}

}  // namespace

std::string_view detect_compression(std::string_view head) {
  if (head.starts_with("\x1F\x8B\x08")) return "gzip";
  if (head.starts_with("\x28\xB5\x2F\xFD")) return "zstd";
  if (head.starts_with("\xFD\x37zXZ")) return "xz";
  if (head.starts_with("\x04\x22\x4D\x18")) return "lz4";
  if (head.starts_with("PK\x03\x04")) return "zip";
  if (head.starts_with("\x1F\x9D")) return "compress";
  if (head.starts_with("BZh") && head.size() >= 10 && (head.substr(4, 6) == "1AY&SY" || head.substr(4, 6) == "\x17rE8P\x90"))
    return "bzip2";
  return {};
}

void validate_encoding(std::string_view encoding) {
  const detail::Transcoder probe(encoding, {});
}

std::string decode_text(std::string_view bytes, std::string_view encoding) {
  detail::Transcoder transcoder(encoding, bytes);
  if (bytes.starts_with(transcoder.layout().bom)) bytes.remove_prefix(transcoder.layout().bom.size());
  return std::string(transcoder.to_utf8(bytes));
}

LineDecoder::LineDecoder(LineOptions options) : options_(std::move(options)) {
  options_.max_line_bytes = std::min(options_.max_line_bytes, SIZE_MAX - kLineFramingBytes);
}

LineDecoder::~LineDecoder() = default;

void LineDecoder::detect(std::string_view head) {
  transcoder_ = std::make_unique<detail::Transcoder>(options_.encoding, head);
  if (transcoder_->binary()) lone_return_ = LoneReturn::kData;
}

void LineDecoder::resume(std::string_view head, std::uint64_t offset, bool after_return) {
  offset_ = offset;
  if (offset == 0) return;
  detect(head);
  if (const std::size_t end = find_any_line_end(head); end != std::string_view::npos) learn_line_end(head.substr(end));
  learn_line_end(after_return ? transcoder_->layout().carriage_return : transcoder_->layout().newline);
  // An offset inside a code unit follows an LF byte. Padded, the rest of that unit is a NUL and is skipped.
  carry_.assign(offset % transcoder_->unit_bytes(), '\0');
  offset_ -= carry_.size();
}

void LineDecoder::feed(std::string_view chunk) {
  if (!carry_.empty()) chunk = joined_.assign(carry_).append(chunk);
  if (!transcoder_ && (finished_ || chunk.size() >= detail::kDetectionBytes || chunk.find('\n') != std::string_view::npos)) detect(chunk);
  const std::size_t usable = transcoder_ ? chunk.size() - chunk.size() % transcoder_->unit_bytes() : 0;
  input_ = chunk.substr(0, usable);
  carry_.assign(chunk.substr(usable));
}

void LineDecoder::finish() {
  finished_ = true;
  if (!transcoder_) feed({});
}

std::uint64_t LineDecoder::pending_bytes() const {
  const bool only_bom = held_length_ > 0 && held_ == transcoder_->layout().bom;
  return (only_bom ? 0 : held_length_) + carry_.size();
}

std::optional<DecodedLine> LineDecoder::next() {
  if (!transcoder_) return std::nullopt;
  if (held_length_ == 0 && input_.starts_with('\0') && !transcoder_->binary()) skip_hole();
  const bool any_line_end = lone_return_ != LoneReturn::kData;
  if (any_line_end && held_length_ > 0 && held_ends_with_return_) {
    const bool is_lone = !input_.empty() && !input_.starts_with(transcoder_->layout().newline);
    if (is_lone) {
      lone_return_ = LoneReturn::kLineEnd;
      return make_line(held_, std::exchange(held_length_, 0), true, true);
    }
  }
  const std::size_t newline = any_line_end ? find_any_line_end(input_) : find_newline();
  const bool terminated = newline != std::string_view::npos;
  if (terminated) {
    learn_line_end(input_.substr(newline));
    const std::string_view part = take(newline + transcoder_->unit_bytes()).substr(0, newline);
    if (held_length_ == 0) return make_line(part, part.size(), part.ends_with(transcoder_->layout().carriage_return), true);
    hold(part);
  } else {
    hold(take(input_.size()));
    if (!finished_ || pending_bytes() == 0) return std::nullopt;
    offset_ += carry_.size();
    hold(std::exchange(carry_, {}));
  }
  return make_line(held_, std::exchange(held_length_, 0), held_ends_with_return_,
                   terminated || (splits_at_return() && held_ends_with_return_));
}

void LineDecoder::learn_line_end(std::string_view from_line_end) {
  if (lone_return_ != LoneReturn::kUnknown) return;
  lone_return_ = from_line_end.starts_with(transcoder_->layout().newline) ? LoneReturn::kData : LoneReturn::kLineEnd;
}

std::size_t LineDecoder::find_any_line_end(std::string_view text) const {
  const detail::TextLayout& layout = transcoder_->layout();
  const std::size_t unit = layout.newline.size();
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '\n' && text[at] != '\r') continue;
    const std::string_view rest = text.substr(at - at % unit);
    const bool lone_return =
        rest.size() >= 2 * unit && rest.starts_with(layout.carriage_return) && !rest.substr(unit).starts_with(layout.newline);
    if (lone_return || rest.starts_with(layout.newline)) return text.size() - rest.size();
  }
  return std::string_view::npos;
}

std::string_view LineDecoder::take(std::size_t bytes) {
  const std::string_view taken = input_.substr(0, bytes);
  input_.remove_prefix(bytes);
  offset_ += bytes;
  return taken;
}

void LineDecoder::skip_hole() {
  const std::size_t zeros = std::min(input_.find_first_not_of('\0'), input_.size());
  hole_bytes_ += take(zeros - zeros % transcoder_->unit_bytes()).size();
  if (!options_.cut_long_lines && hole_bytes_ > options_.max_line_bytes) throw_too_long("the run of NUL bytes in line ");
}

std::size_t LineDecoder::find_newline() const {
  const std::string_view newline = transcoder_->layout().newline;
  std::size_t at = input_.find('\n');
  if (newline.size() == 1) return at;
  // The byte also occurs inside other characters, such as U+4E0A.
  for (; at != std::string_view::npos; at = input_.find('\n', at + 1)) {
    const std::size_t unit = at - at % newline.size();
    if (input_.substr(unit).starts_with(newline)) return unit;
  }
  return at;
}

void LineDecoder::hold(std::string_view part) {
  if (part.empty()) return;
  if (held_length_ == 0) held_.clear();
  const std::size_t capacity = options_.max_line_bytes + kLineFramingBytes;
  held_length_ += part.size();
  if (!options_.cut_long_lines && held_length_ > capacity) throw_too_long("line ");
  held_.append(part.substr(0, capacity - held_.size()));
  held_ends_with_return_ = part.ends_with(transcoder_->layout().carriage_return);
}

DecodedLine LineDecoder::make_line(std::string_view kept, std::uint64_t length, bool ends_with_return, bool terminated) {
  const std::string_view bom = transcoder_->layout().bom;
  const std::size_t unit = transcoder_->unit_bytes();
  // Concatenated files have a BOM on later lines too.
  if (!bom.empty() && kept.starts_with(bom.front()) && kept.starts_with(bom)) {
    kept.remove_prefix(bom.size());
    length -= bom.size();
  }
  if (ends_with_return) length -= unit;
  const std::size_t limit = options_.max_line_bytes;
  const bool cut = length > limit;
  std::size_t size = length;
  if (cut) {
    if (!options_.cut_long_lines) throw_too_long("line ");
    size = unit == 1 && !bom.empty() ? utf8_cut_point(kept, limit) : limit - limit % unit;
  }
  ++lines_;
  hole_bytes_ = 0;
  return {.text = transcoder_->to_utf8(kept.substr(0, size)),
          .full_bytes = length,
          .end_offset = offset_,
          .cut = cut,
          .terminated = terminated,
          .crlf = ends_with_return && !splits_at_return()};
}

void LineDecoder::throw_too_long(std::string_view what) const {
  throw TextError(TextError::Cause::kLineTooLong, std::string(what) + std::to_string(lines_ + 1) + " is longer than the limit of " +
                                                      std::to_string(options_.max_line_bytes) + " bytes");
}

}  // namespace sluice
