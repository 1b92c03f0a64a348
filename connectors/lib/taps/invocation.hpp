// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/context.hpp>

#include "connectors/lib/process/process_group.hpp"
#include "connectors/lib/taps/secret_mask.hpp"
#include "connectors/lib/taps/settings.hpp"

namespace sluice::taps {

// One execution of the program. It splits the standard output into lines, logs the standard error, and detects a hang. It reads only
// during next_line, so a caller that does not keep up blocks the program.
class Invocation {
 public:
  Invocation(const ProcessSpec& spec, const TapSettings& settings, SecretMask& mask, Context& context);

  // Returns the next line that is not blank, valid until the next call. Returns nothing at the deadline or once ended() holds. Throws
  // an OutcomeError for a hang or a line that is too long.
  [[nodiscard]] std::optional<std::string_view> next_line(std::uint64_t deadline_ns);
  // Restarts idle_timeout.
  void note_progress() { idle_ns_ = 0; }

  // Whether the program has exited and all its lines have been returned.
  [[nodiscard]] bool ended() const { return ended_; }
  // Whether the latest line was the last one and had no line break.
  [[nodiscard]] bool line_is_unterminated() const { return unterminated_; }
  // After the end: whether a descendant still had the standard output open.
  [[nodiscard]] bool left_output_open() { return process_.output().is_open(); }
  // After the end: how the program failed, or an empty string.
  [[nodiscard]] std::string exit_failure();
  // The last lines of the standard error, masked.
  [[nodiscard]] std::string error_tail();
  [[nodiscard]] const ProcessGroup& process() const { return process_; }

 private:
  [[nodiscard]] std::optional<std::string_view> buffered_line();
  // Each returns whether it read anything.
  bool read_output();
  bool read_errors();
  void log_error_line();
  void mask_rewritten_config();
  void wait(std::uint64_t deadline_ns);
  [[nodiscard]] bool output_has_ended();

  const TapSettings& settings_;
  SecretMask& mask_;
  Context& context_;
  ProcessGroup process_;
  std::string config_;  // the first file, as last read
  std::string buffer_;
  std::size_t line_begin_ = 0;
  std::size_t scanned_ = 0;  // no line break lies between line_begin_ and here
  std::string error_line_;
  std::deque<std::string> tail_;
  std::uint64_t idle_ns_ = 0;                    // counts only the time spent reading, so a pause is not a hang
  std::optional<std::uint64_t> quiet_since_ns_;  // after the exit
  bool unterminated_ = false;
  bool ended_ = false;
};

}  // namespace sluice::taps
