// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/line_input.hpp"

namespace sluice::readers {
namespace {

constexpr std::uint64_t kSplitsAtReturnFlag = 1;
constexpr std::uint64_t kAfterValueFlag = 2;
constexpr std::size_t kLineHeadBytes = 64 * 1024;

}  // namespace

LineInput::LineInput(const Start& start, Kind kind)
    : options_(start.options),
      kind_(kind),
      head_(start.position.offset > 0 ? start.head.substr(0, kLineHeadBytes) : ""),
      decoder_(start.options.lines),
      consumed_(resume_offset(start.position)),
      splits_at_return_((detail_of(start.position, kind) & kSplitsAtReturnFlag) != 0),
      after_value_((detail_of(start.position, kind) & kAfterValueFlag) != 0) {}

void LineInput::begin(const LineContext& context) {
  decoder_.resume(std::exchange(head_, {}), consumed_, context.after_return || splits_at_return_);
  mid_line_ = after_value_ || (context.last != '\n' && !(context.after_return && decoder_.splits_at_return()));
}

Position LineInput::position() const {
  const bool splits_at_return = splits_at_return_ || decoder_.splits_at_return();
  return make_position(consumed_, kind_, (splits_at_return ? kSplitsAtReturnFlag : 0) | (after_value_ ? kAfterValueFlag : 0));
}

Position LineInput::after_value(std::uint64_t offset) {
  return make_position(offset, Kind::kLines, kAfterValueFlag);
}

bool LineInput::is_stuck() const {
  return must_stop_at(pending_bytes(), options_);
}

bool must_stop_at(std::uint64_t pending_bytes, const Options& options) {
  // The margin is for a byte order mark and a carriage return.
  return options.long_line == LongLine::kStop && pending_bytes > options.lines.max_line_bytes + 8;
}

Step deliver_line(const DecodedLine& line, bool continued, LongLine rule, Consumer& consumer) {
  if (line.cut && rule == LongLine::kStop) return Step::kTooLong;
  if (line.cut && rule == LongLine::kSkip) {
    consumer.line_skipped();
    return Step::kMore;
  }
  const Record record{.text = line.text,
                      .end_offset = line.end_offset,
                      .uncut_bytes = line.cut ? line.full_bytes : 0,
                      .partial = !line.terminated,
                      .continued = continued};
  return consumer.consume(record) ? Step::kMore : Step::kFull;
}

}  // namespace sluice::readers
