// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/line_decoder.hpp>
#include <sluice/listener/session.hpp>

#include "connectors/lib/readers/multiline.hpp"

namespace sluice::lines_source {

// The flags of a frame.
enum Defect : std::uint8_t {
  kWhole,
  kTooLong,  // only the start of the line is kept
  kCutOff,   // the connection broke before the line ended
  kSplit,    // a limit has ended this multiline record, and the next frame continues it
};

// Makes a frame of each line, or of each group of lines that the rule joins. Skips an empty line outside a group.
class LineSession final : public listeners::Session {
 public:
  LineSession(std::size_t max_bytes, readers::MultilineRule rule);

  void feed(std::string_view bytes, listeners::Frames& out) override;
  void finish(bool clean, listeners::Frames& out) override;
  void idle(std::chrono::nanoseconds silence, listeners::Frames& out) override;

 private:
  void add(std::string_view line, Defect defect, listeners::Frames& out);
  void end_group(Defect defect, listeners::Frames& out);

  const std::size_t max_bytes_;
  const readers::MultilineRule rule_;
  LineDecoder decoder_;
  std::string group_;
  std::uint32_t group_lines_ = 0;
};

}  // namespace sluice::lines_source
