// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "connectors/lib/readers/decoder.hpp"

namespace sluice::readers {

// The bits of Position::detail that LineInput uses.
inline constexpr int kLineInputBits = kKindBits + 2;

// The lines of a format that is based on lines, and the offset up to which they were consumed.
class LineInput {
 public:
  LineInput(const Start& start, Kind kind);

  void begin(const LineContext& context);
  void feed(std::string_view chunk) { decoder_.feed(chunk); }
  void finish() { decoder_.finish(); }
  // Calls `offer` for each line. A line for which it does not return kMore is offered again by the next call.
  template <typename Offer>
  [[nodiscard]] Step drain(const Offer& offer) {
    while (const std::optional<DecodedLine> line = refused_ ? std::exchange(refused_, std::nullopt) : decoder_.next()) {
      if (const Step step = offer(*line); step != Step::kMore) {
        refused_ = line;
        return step;
      }
    }
    return is_stuck() ? Step::kTooLong : Step::kMore;
  }
  void advance(std::uint64_t offset) {
    consumed_ = offset;
    mid_line_ = false;
    after_value_ = false;
  }

  // The next line is the rest of a line whose start was consumed.
  [[nodiscard]] bool mid_line() const { return mid_line_; }
  [[nodiscard]] std::uint64_t consumed() const { return consumed_; }
  [[nodiscard]] std::uint64_t pending_bytes() const { return decoder_.pending_bytes(); }
  [[nodiscard]] Position position() const;
  // Lines begin at `offset`, where a JSON value ended.
  [[nodiscard]] static Position after_value(std::uint64_t offset);

 private:
  [[nodiscard]] bool is_stuck() const;

  const Options& options_;
  Kind kind_;
  std::string head_;
  LineDecoder decoder_;
  std::optional<DecodedLine> refused_;
  std::uint64_t consumed_;
  bool splits_at_return_;
  bool after_value_;
  bool mid_line_ = false;
};

// Delivers a line by the rule for long lines.
[[nodiscard]] Step deliver_line(const DecodedLine& line, bool continued, LongLine rule, Consumer& consumer);
// True if an unfinished line of that length is too long already, and the rule is to stop.
[[nodiscard]] bool must_stop_at(std::uint64_t pending_bytes, const Options& options);

}  // namespace sluice::readers
