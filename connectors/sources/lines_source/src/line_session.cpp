// SPDX-License-Identifier: Apache-2.0
#include "line_session.hpp"

#include <utility>

namespace sluice::lines_source {

LineSession::LineSession(std::size_t max_bytes, readers::MultilineRule rule)
    : max_bytes_(max_bytes),
      rule_(std::move(rule)),
      decoder_({.max_line_bytes = max_bytes, .cut_long_lines = true, .encoding = "binary"}) {}

void LineSession::feed(std::string_view bytes, listeners::Frames& out) {
  decoder_.feed(bytes);
  while (const auto line = decoder_.next()) add(line->text, line->cut ? kTooLong : kWhole, out);
}

void LineSession::finish(bool clean, listeners::Frames& out) {
  decoder_.finish();
  const Defect at_end = clean ? kWhole : kCutOff;
  while (const auto line = decoder_.next()) add(line->text, line->cut ? kTooLong : at_end, out);
  end_group(kWhole, out);
}

void LineSession::idle(std::chrono::nanoseconds silence, listeners::Frames& out) {
  if (silence >= rule_.timeout()) end_group(kWhole, out);
}

void LineSession::add(std::string_view line, Defect defect, listeners::Frames& out) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (line.starts_with(kByteOrderMark)) line.remove_prefix(kByteOrderMark.size());
  const bool continues = group_lines_ > 0 && defect == kWhole && rule_.continues(line);
  if (continues && group_.size() + line.size() < max_bytes_ && rule_.exceeded_limit(group_lines_).empty()) {
    group_.append(1, '\n').append(line);
    ++group_lines_;
    return;
  }
  end_group(continues ? kSplit : kWhole, out);
  if (line.empty()) return;
  group_ = line;
  group_lines_ = 1;
  if (defect != kWhole || !rule_.enabled()) end_group(defect, out);
}

void LineSession::end_group(Defect defect, listeners::Frames& out) {
  if (std::exchange(group_lines_, 0) > 0) out.push_back({.bytes = std::exchange(group_, {}), .flags = defect});
}

}  // namespace sluice::lines_source
