// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/invocation.hpp"

#include <poll.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include <fmt/format.h>

namespace sluice::taps {
namespace {

constexpr std::size_t kReadBytes = 64U << 10;
constexpr std::size_t kErrorLineBytesKept = 128U << 10;  // more than is logged, so that a secret at the cut is recognised
constexpr std::size_t kErrorLineBytesLogged = 4096;
constexpr std::size_t kTailLines = 8;
constexpr std::size_t kTailLineBytes = 400;
constexpr std::size_t kTailBytes = 1200;
constexpr std::uint64_t kWaitSliceMs = 50;
constexpr Duration kQuietAfterExit{5000};

// Returns what is available now, and closes the pipe at its end.
std::string_view read_available(FileDescriptor& pipe, std::array<char, kReadBytes>& buffer) {
  if (!pipe) return {};
  const ssize_t size = ::read(pipe.get(), buffer.data(), buffer.size());
  if (size == 0) pipe.reset();
  if (size < 0 && errno != EAGAIN && errno != EINTR) throw ConnectorError("tap.run_failed", "cannot read the program's output");
  return {buffer.data(), size < 0 ? 0 : static_cast<std::size_t>(size)};
}

bool is_blank_line(std::string_view line) {
  return line.find_first_not_of(" \t\r") == std::string_view::npos;
}

}  // namespace

Invocation::Invocation(const ProcessSpec& spec, const TapSettings& settings, SecretMask& mask, Context& context)
    : settings_(settings), mask_(mask), context_(context), process_(spec) {}

std::optional<std::string_view> Invocation::next_line(std::uint64_t deadline_ns) {
  while (!ended_) {
    if (const auto line = buffered_line()) return line;
    context_.throw_if_cancelled();
    const std::uint64_t started = context_.monotonic_ns();
    read_errors();
    const bool has_read = read_output();
    if (!has_read && output_has_ended()) {
      ended_ = true;
      // The last line of a program that failed may be cut.
      const std::string_view rest = std::string_view(buffer_).substr(line_begin_);
      unterminated_ = !is_blank_line(rest) && exit_failure().empty();
      return unterminated_ ? std::optional(rest) : std::nullopt;
    }
    if (idle_ns_ > time_after_ns(0, settings_.idle_timeout) && !process_.status()) {
      throw ConnectorError("tap.timeout", fmt::format("the program made no progress for {}", format_duration(settings_.idle_timeout)),
                           {.hint = "raise idle_timeout if the program needs that long, for example for a query or a rate limit"});
    }
    if (!has_read) wait(deadline_ns);
    idle_ns_ += context_.monotonic_ns() - started;
    if (!has_read && context_.monotonic_ns() >= deadline_ns) break;
  }
  return std::nullopt;
}

std::optional<std::string_view> Invocation::buffered_line() {
  while (true) {
    const std::size_t end = buffer_.find('\n', scanned_);
    scanned_ = std::min(end, buffer_.size());
    if (scanned_ - line_begin_ > settings_.max_line_bytes.bytes) {
      throw FatalError("tap.line_too_long", fmt::format("the program wrote a line of more than {}", format_size(settings_.max_line_bytes)),
                       {.hint = "raise max_line_bytes; a record above max_record_bytes is then handled by failure.record"});
    }
    if (end == std::string::npos) return std::nullopt;
    const std::string_view line = std::string_view(buffer_).substr(line_begin_, end - line_begin_);
    line_begin_ = ++scanned_;
    if (!is_blank_line(line)) return line;
  }
}

bool Invocation::read_output() {
  buffer_.erase(0, line_begin_);
  scanned_ -= std::exchange(line_begin_, 0);
  std::array<char, kReadBytes> bytes;
  const std::string_view read = read_available(process_.output(), bytes);
  buffer_ += read;
  if (!read.empty()) quiet_since_ns_.reset();
  return !read.empty();
}

bool Invocation::read_errors() {
  std::array<char, kReadBytes> bytes;
  const std::string_view read = read_available(process_.errors(), bytes);
  if (!read.empty()) mask_rewritten_config();
  for (const char c : read) {
    if (c == '\n') log_error_line();
    if (c != '\n' && c != '\r' && error_line_.size() < kErrorLineBytesKept) error_line_ += c;
  }
  if (!process_.errors()) log_error_line();
  return !read.empty();
}

// A program can log a token that it has just rotated.
void Invocation::mask_rewritten_config() {
  std::string content = process_.read_file(0);
  if (content == config_) return;
  config_ = std::move(content);
  try {
    JsonDocument document;
    mask_.add_config(document.parse(config_));
  } catch (const RecordError&) {
    config_.clear();  // the program is still writing it
  }
}

void Invocation::log_error_line() {
  const std::string line = std::exchange(error_line_, {});
  if (is_blank_line(line)) return;
  context_.log(LogLevel::kInfo, "stderr: " + mask_.apply(line, kErrorLineBytesLogged));
  tail_.push_back(mask_.apply(line, kTailLineBytes));
  if (tail_.size() > kTailLines) tail_.pop_front();
}

void Invocation::wait(std::uint64_t deadline_ns) {
  const std::uint64_t now = context_.monotonic_ns();
  if (now >= deadline_ns) return;
  // No descriptor reports the exit, which soon follows the end of the output.
  const std::uint64_t slice = process_.output() ? kWaitSliceMs : kWaitSliceMs / 5;
  std::array<pollfd, 2> pipes{{{process_.output().get(), POLLIN, 0}, {process_.errors().get(), POLLIN, 0}}};
  ::poll(pipes.data(), pipes.size(), static_cast<int>(std::min(slice, ((deadline_ns - now) / 1'000'000) + 1)));
}

// A descendant may keep the pipe open after the exit: a filter that still writes, or an SSH tunnel that never will.
bool Invocation::output_has_ended() {
  if (!process_.status()) return false;
  if (!process_.output()) return true;
  if (!quiet_since_ns_) quiet_since_ns_ = context_.monotonic_ns();
  return context_.monotonic_ns() >= time_after_ns(*quiet_since_ns_, kQuietAfterExit) && !read_output();
}

std::string Invocation::exit_failure() {
  const int status = process_.status().value_or(0);
  if (WIFSIGNALED(status)) return fmt::format("the program was killed by signal {}", WTERMSIG(status));
  return status == 0 ? std::string() : fmt::format("the program exited with code {}", WEXITSTATUS(status));
}

std::string Invocation::error_tail() {
  constexpr int kReadsMax = 4;
  for (int i = 0; i < kReadsMax && read_errors();) ++i;
  std::string out;
  for (auto line = tail_.rbegin(); line != tail_.rend() && out.size() + line->size() < kTailBytes; ++line)
    out.insert(0, out.empty() ? *line : *line + " | ");
  return out;
}

}  // namespace sluice::taps
