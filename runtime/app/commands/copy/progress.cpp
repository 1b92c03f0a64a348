// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/progress.hpp"

#include <algorithm>
#include <cmath>
#include <condition_variable>
#include <fstream>
#include <mutex>

#include <unistd.h>

#include <fmt/format.h>

#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::milliseconds kCopyProgressInterval{200};
constexpr std::size_t kCopyProgressColumns = 78;

}  // namespace

std::string counted_noun(std::uint64_t count, std::string_view noun) {
  std::string digits = fmt::to_string(count);
  for (std::size_t end = digits.size(); end > 3; end -= 3) digits.insert(end - 3, ",");
  return fmt::format("{} {}{}", digits, noun, count == 1 ? "" : "s");
}

std::string ProgressMeter::sample(std::uint64_t done, std::uint64_t total, std::string_view unit, Time now) {
  if (!began_ || first_ == 0) {
    began_ = now;
    first_ = done;
  }
  // A database only estimates its total, and the last rows must still be published.
  std::string text = total == 0 ? "" : fmt::format(", {}%", std::min<std::uint64_t>(done * 100 / total, 99));
  if (done <= first_ || now <= *began_) return text;
  const double rate = static_cast<double>(done - first_) / std::chrono::duration<double>(now - *began_).count();
  const auto rounded = static_cast<std::uint64_t>(std::llround(rate));
  text += fmt::format(", {}/s", unit.empty() ? format_bytes(rounded) : counted_noun(rounded, unit));
  if (done >= total) return text;
  const double seconds = std::min(std::ceil(static_cast<double>(total - done) / rate), 1e9);
  return fmt::format("{}, {} left", text, format_span(std::chrono::seconds(std::llround(seconds))));
}

ProgressLine::ProgressLine(const Console& console) : is_terminal_(!console.json() && isatty(STDERR_FILENO) != 0) {}

bool ProgressLine::is_due() const {
  return is_terminal_ && std::chrono::steady_clock::now() - shown_at_ >= kCopyProgressInterval;
}

void ProgressLine::show(std::string_view text) {
  shown_at_ = std::chrono::steady_clock::now();
  if (is_terminal_) fmt::print(stderr, "\r{}\x1b[K", shorten(printable(text), kCopyProgressColumns));
}

void ProgressLine::show_bytes(std::string_view activity, std::uint64_t done, std::uint64_t total) {
  if (is_due())
    show(fmt::format("{} {}{}", activity, format_bytes(done), meter_.sample(done, total, "", std::chrono::steady_clock::now())));
}

void ProgressLine::clear() const {
  if (is_terminal_) std::fputs("\r\x1b[K", stderr);
}

SurveyProgress::SurveyProgress(const Console& console, std::filesystem::path file) : line_(console) {
  if (!line_.is_due()) return;
  reader_ = std::jthread([this, path = std::move(file)](const std::stop_token& stop) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any stopped;
    while (!stopped.wait_for(lock, stop, kCopyProgressInterval, [&] { return stop.stop_requested(); })) {
      std::uint64_t done = 0;
      std::uint64_t total = 0;
      if (std::ifstream(path) >> done >> total) line_.show_bytes("Surveyed", done, total);
    }
  });
}

}  // namespace sluice::app
