// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/xls_records.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/outcome.hpp>

#include "connectors/lib/containers/container_error.hpp"

namespace sluice::containers {
namespace {

constexpr std::size_t kRecordHeadBytes = 4;
// Zeros pass for empty records, and some writers leave a few. More of them are a hole in the file, which has taken cells with it.
constexpr unsigned kZeroRecordsMax = 16;

bool begins_section(XlsRecord type) {
  return type == XlsRecord::kBegin || type == XlsRecord::kBegin2 || type == XlsRecord::kBegin3 || type == XlsRecord::kBegin4;
}

int biff_version(XlsRecord type, unsigned field) {
  if (type != XlsRecord::kBegin) return type == XlsRecord::kBegin2 ? 2 : type == XlsRecord::kBegin3 ? 3 : 4;
  const int major = static_cast<int>(field >> 8U);
  // Simple exports leave the field empty.
  return major == 6 ? 8 : major < 6 ? std::max(major, 2) : 0;
}

std::string utf8_of_units(std::u16string_view units) {
  std::string text;
  text.reserve(units.size());
  for (std::size_t at = 0; at < units.size(); ++at) {
    char32_t c = units[at];
    if (c >> 10U == 0x36 && at + 1 < units.size() && units[at + 1] >> 10U == 0x37)
      c = 0x10000 + ((c & 0x3FFU) << 10U | (units[++at] & 0x3FFU));
    if (c >= 0xD800 && c < 0xE000) c = 0xFFFD;
    const unsigned more = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
    text += static_cast<char>(more == 0 ? c : 0xFF80U >> more | c >> (6 * more));
    for (unsigned left = more; left > 0; --left) text += static_cast<char>(0x80U | (c >> (6 * (left - 1)) & 0x3FU));
  }
  return text;
}

}  // namespace

XlsRecords::Section XlsRecords::begin(std::uint64_t start, std::uint64_t end, std::string name) {
  name_ = std::move(name);
  end_ = std::min(end, stream_.size());
  next_offset_ = start;
  read_record();
  if (!begins_section(type_)) refuse("does not start where it should");
  const int version = biff_version(type_, u16());
  return {version, u16()};
}

bool XlsRecords::next() {
  for (std::uint64_t depth = 0;;) {
    read_record();
    if (begins_section(type_)) ++depth;
    if (depth == 0) return type_ != XlsRecord::kEnd;
    if (type_ == XlsRecord::kEnd) --depth;
  }
}

void XlsRecords::read_record() {
  if (stop_.stop_requested()) throw CancelledError();
  offset_ = next_offset_;
  if (offset_ + kRecordHeadBytes > end_) refuse("is incomplete");
  body_.clear();
  stream_.read(offset_, kRecordHeadBytes, body_);
  type_ = XlsRecord{u16_at(body_, 0)};
  const std::size_t size = u16_at(body_, 2);
  next_offset_ = offset_ + kRecordHeadBytes + size;
  if (next_offset_ > end_) refuse("is incomplete");
  zero_records_ = type_ == XlsRecord::kZeros && size == 0 ? zero_records_ + 1 : 0;
  if (zero_records_ > kZeroRecordsMax) refuse("has a run of zeros instead of records");
  stream_.read(offset_ + kRecordHeadBytes, size, body_);
  position_ = kRecordHeadBytes;
}

bool XlsRecords::continue_record() {
  if (next_offset_ + kRecordHeadBytes > end_) return false;
  std::string head;
  stream_.read(next_offset_, 2, head);
  if (XlsRecord{u16_at(head, 0)} != XlsRecord::kContinue) return false;
  read_record();
  return true;
}

bool XlsRecords::has_more() {
  while (position_ == body_.size()) {
    if (!continue_record()) return false;
  }
  return true;
}

void XlsRecords::need_more() {
  if (!has_more()) refuse(fmt::format("has a record that is too short, at offset {}", offset_));
}

std::uint8_t XlsRecords::u8() {
  if (position_ == body_.size()) need_more();
  return static_cast<std::uint8_t>(body_[position_++]);
}

std::uint64_t XlsRecords::number(unsigned size) {
  std::uint64_t value = 0;
  for (unsigned at = 0; at < size; ++at) value |= std::uint64_t{u8()} << (8 * at);
  return value;
}

void XlsRecords::skip(std::uint64_t count) {
  while (count > 0) {
    need_more();
    const std::size_t size = std::min<std::uint64_t>(count, rest().size());
    position_ += size;
    count -= size;
  }
}

std::string XlsRecords::bytes(std::size_t count) {
  std::string text;
  while (text.size() < count) {
    need_more();
    const std::string_view part = rest().substr(0, count - text.size());
    text += part;
    position_ += part.size();
  }
  return text;
}

std::string XlsRecords::unicode(std::size_t units) {
  constexpr unsigned kIsWide = 1, kHasGuide = 4, kHasFonts = 8;
  // Some writers leave out the flags of an empty string.
  if (units == 0 && !has_more()) return "";
  const unsigned flags = u8();
  const std::uint64_t font_bytes = (flags & kHasFonts) != 0 ? 4U * u16() : 0;
  const std::uint64_t guide_bytes = (flags & kHasGuide) != 0 ? u32() : 0;
  std::u16string text;
  for (std::size_t width = (flags & kIsWide) + 1; text.size() < units;) {
    if (rest().size() < width) {
      // Each continuation has its own width.
      position_ = body_.size();
      width = (u8() & kIsWide) + 1;
    }
    for (; text.size() < units && position_ + width <= body_.size(); position_ += width)
      text += static_cast<char16_t>(width == 2 ? u16_at(body_, position_) : static_cast<std::uint8_t>(body_[position_]));
  }
  skip(font_bytes + guide_bytes);
  return utf8_of_units(text);
}

void XlsRecords::refuse(std::string_view cause) const {
  throw ContainerError(fmt::format("it is truncated or corrupt: {} {}", name_, cause));
}

bool starts_like_xls_records(std::string_view head) {
  if (head.size() < 8 || !begins_section(XlsRecord{u16_at(head, 0)}) || u16_at(head, 2) < 4 || u16_at(head, 2) > 20) return false;
  const unsigned kind = u16_at(head, 6);
  return kind == XlsRecords::Section::kWorkbook || kind == XlsRecords::Section::kSheet || head[1] != 0;
}

}  // namespace sluice::containers
