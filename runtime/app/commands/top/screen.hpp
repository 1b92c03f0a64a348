// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <termios.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <string>
#include <vector>

namespace sluice::app {

// Takes over the terminal on stdin and stdout, and restores it on destruction. Termination signals arrive as Key::kQuit.
class Screen {
 public:
  enum class Key : std::uint8_t { kNone, kQuit, kSort, kUp, kDown, kPageUp, kPageDown };
  enum class Style : std::uint8_t { kPlain, kBold, kDim, kInverse, kWarning, kError };
  struct Line {
    std::string text{};
    Style style = Style::kPlain;
  };

  [[nodiscard]] static bool available();
  Screen();
  ~Screen();
  Screen(const Screen&) = delete;
  Screen& operator=(const Screen&) = delete;

  [[nodiscard]] std::size_t rows() const;
  // Escapes control characters and cuts the lines to the size of the window.
  void draw(const std::vector<Line>& lines) const;
  // Returns kNone at the deadline, after a resize, and for a key that has no function.
  [[nodiscard]] Key wait_for_key(std::chrono::steady_clock::time_point deadline);

 private:
  [[nodiscard]] Key take_key();

  termios saved_mode_{};
  sigset_t saved_mask_{};
  int signals_ = -1;
  std::string input_;
};

}  // namespace sluice::app
