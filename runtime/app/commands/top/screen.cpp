// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/top/screen.hpp"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace {

// Switch to the alternate screen, without cursor and line wrap, and back.
constexpr std::string_view kEnterScreen = "\x1b[?1049h\x1b[?25l\x1b[?7l";
constexpr std::string_view kLeaveScreen = "\x1b[?7h\x1b[?25h\x1b[?1049l";

void write_to_terminal(std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
}

winsize terminal_size() {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row == 0 || size.ws_col == 0) {
    size.ws_row = 24;
    size.ws_col = 80;
  }
  return size;
}

int graphic_rendition(Screen::Style style) {
  constexpr std::array kCodes{0, 1, 2, 7, 33, 31};
  const char* no_color = std::getenv("NO_COLOR");
  if (style >= Screen::Style::kWarning && no_color != nullptr && *no_color != '\0') style = Screen::Style::kBold;
  return kCodes.at(static_cast<std::size_t>(style));
}

}  // namespace

bool Screen::available() {
  const char* term = std::getenv("TERM");
  return ::isatty(STDIN_FILENO) == 1 && ::isatty(STDOUT_FILENO) == 1 && (term == nullptr || std::string_view(term) != "dumb");
}

Screen::Screen() {
  sigset_t handled{};
  sigemptyset(&handled);
  for (const int number : {SIGINT, SIGTERM, SIGQUIT, SIGHUP, SIGWINCH}) sigaddset(&handled, number);
  signals_ = ::signalfd(-1, &handled, SFD_CLOEXEC);
  ::pthread_sigmask(SIG_BLOCK, signals_ >= 0 ? &handled : nullptr, &saved_mask_);

  ::tcgetattr(STDIN_FILENO, &saved_mode_);
  termios mode = saved_mode_;
  mode.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
  mode.c_cc[VMIN] = 1;
  mode.c_cc[VSUSP] = _POSIX_VDISABLE;  // Ctrl-Z would leave the shell on the alternate screen
  ::tcsetattr(STDIN_FILENO, TCSANOW, &mode);
  write_to_terminal(kEnterScreen);
}

Screen::~Screen() {
  write_to_terminal(kLeaveScreen);
  ::tcsetattr(STDIN_FILENO, TCSANOW, &saved_mode_);
  if (signals_ >= 0) ::close(signals_);
  ::pthread_sigmask(SIG_SETMASK, &saved_mask_, nullptr);
}

std::size_t Screen::rows() const {
  return terminal_size().ws_row;
}

void Screen::draw(const std::vector<Line>& lines) const {
  const winsize size = terminal_size();
  std::string frame;
  for (std::size_t row = 0; row < size.ws_row; ++row) {
    const Line line = row < lines.size() ? lines[row] : Line{};
    frame += fmt::format("\x1b[{};1H\x1b[{}m{:<{}}\x1b[0m", row + 1, graphic_rendition(line.style),
                         shorten(printable(line.text), size.ws_col), size.ws_col);
  }
  write_to_terminal(frame);
}

Screen::Key Screen::wait_for_key(std::chrono::steady_clock::time_point deadline) {
  if (!input_.empty()) return take_key();
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
  std::array<pollfd, 2> events{{{.fd = signals_, .events = POLLIN, .revents = 0}, {.fd = STDIN_FILENO, .events = POLLIN, .revents = 0}}};
  if (::poll(events.data(), events.size(), std::max(static_cast<int>(left.count()), 0)) <= 0) return Key::kNone;
  if (events[0].revents != 0) {
    signalfd_siginfo received{};
    return ::read(signals_, &received, sizeof received) > 0 && received.ssi_signo == SIGWINCH ? Key::kNone : Key::kQuit;
  }
  std::array<char, 256> typed{};
  const ssize_t count = ::read(STDIN_FILENO, typed.data(), typed.size());
  if (count <= 0) return Key::kQuit;
  input_.assign(typed.data(), static_cast<std::size_t>(count));
  return take_key();
}

Screen::Key Screen::take_key() {
  static constexpr auto kBindings = std::to_array<std::pair<std::string_view, Key>>({{"q", Key::kQuit},
                                                                                     {"s", Key::kSort},
                                                                                     {"k", Key::kUp},
                                                                                     {"j", Key::kDown},
                                                                                     {"\x1b[A", Key::kUp},
                                                                                     {"\x1b[B", Key::kDown},
                                                                                     {"\x1b[5~", Key::kPageUp},
                                                                                     {"\x1b[6~", Key::kPageDown}});
  for (const auto& [sequence, key] : kBindings) {
    if (!input_.starts_with(sequence)) continue;
    input_.erase(0, sequence.size());
    return key;
  }
  input_.erase(0, 1);
  return Key::kNone;
}

}  // namespace sluice::app
