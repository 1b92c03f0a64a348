// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/crash_journal.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstdint>
#include <deque>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/error.hpp"
#include "runtime/base/crash_handler.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::string_view kReleased = "released";

struct JournalLine {
  std::string_view text;  // with its end
  TimestampUs at;
  std::string_view connector;
  std::string_view signal;  // or kReleased
  std::string_view call;
};

std::string_view take_word(std::string_view& rest) {
  const std::size_t end = std::min(rest.find(' '), rest.size());
  const std::string_view word = rest.substr(0, end);
  rest.remove_prefix(std::min(end + 1, rest.size()));
  return word;
}

// Nothing: torn, or written by nobody we know.
std::optional<JournalLine> read_line(std::string_view text) {
  if (!text.ends_with('\n')) return std::nullopt;
  std::string_view rest = text.substr(0, text.size() - 1);
  const std::string_view time = take_word(rest);
  std::int64_t at = 0;
  const auto [end, error] = std::from_chars(time.data(), time.data() + time.size(), at);
  if (error != std::errc{} || end != time.data() + time.size()) return std::nullopt;
  JournalLine line{.text = text, .at = TimestampUs(at), .connector = take_word(rest), .signal = take_word(rest), .call = take_word(rest)};
  const bool is_whole = !line.connector.empty() && !line.signal.empty() && rest.empty();
  if (!is_whole || line.call.empty() != (line.signal == kReleased)) return std::nullopt;
  return line;
}

std::vector<JournalLine> read_lines(std::string_view journal) {
  std::vector<JournalLine> lines;
  while (!journal.empty()) {
    const std::size_t end = std::min(journal.find('\n'), journal.size() - 1) + 1;
    if (const auto line = read_line(journal.substr(0, end))) lines.push_back(*line);
    journal.remove_prefix(end);
  }
  return lines;
}

}  // namespace

std::string where_crashed(const Quarantine& quarantine) {
  if (quarantine.call.empty()) return "outside of a call into its plugin";
  if (quarantine.call == crash::kThreadOfPlugin)
    return "in a thread of its plugin; another connector with the same plugin may be the cause";
  return fmt::format("in `{}`", quarantine.call);
}

CrashVerdict judge_crashes(std::string_view journal, TimestampUs now) {
  constexpr std::int64_t kSpanUs = std::chrono::microseconds(kQuarantineSpan).count();
  CrashVerdict verdict;
  std::map<std::string_view, std::deque<JournalLine>> newest;  // crashes since the last release
  for (const JournalLine& line : read_lines(journal)) {
    const std::string connector(line.connector);
    std::deque<JournalLine>& crashes = newest[line.connector];
    if (line.signal == kReleased) {
      crashes.clear();
      verdict.held.erase(connector);
      verdict.latest.erase(connector);
      continue;
    }
    const Quarantine crash{.last = line.at, .signal = std::string(line.signal), .call = std::string(line.call == "-" ? "" : line.call)};
    verdict.latest.insert_or_assign(connector, crash);
    crashes.push_back(line);
    if (crashes.size() > kQuarantineCrashes) crashes.pop_front();
    if (crashes.size() < kQuarantineCrashes || line.at.value() - crashes.front().at.value() > kSpanUs) continue;
    verdict.held.insert_or_assign(connector, crash);
  }
  for (const auto& [connector, crashes] : newest) {
    const bool is_held = verdict.held.contains(std::string(connector));
    for (const JournalLine& line : crashes) {
      if (is_held || now.value() - line.at.value() <= kSpanUs) verdict.kept += line.text;
    }
  }
  return verdict;
}

CrashJournal::CrashJournal(std::filesystem::path file, int descriptor, const Clock& clock, std::map<std::string, Quarantine> held)
    : file_(std::move(file)), descriptor_(descriptor), clock_(clock), held_(std::move(held)) {}

Result<std::shared_ptr<CrashJournal>> CrashJournal::open(const std::filesystem::path& data_dir, const Clock& clock) {
  const std::filesystem::path file = data_dir / "crashes";
  CrashVerdict verdict;
  std::error_code missing;
  if (std::filesystem::exists(file, missing)) {
    SLUICE_TRY(const std::string journal, files::read(file));
    verdict = judge_crashes(journal, clock.wall());
    for (const auto& [connector, crash] : verdict.latest) {
      logging::Logger(connector).warn("connector {} crashed the daemon at {} with {} {}; that run's standard error has the stack trace",
                                      connector, format_rfc3339(crash.last), crash.signal, where_crashed(crash));
    }
    if (verdict.kept != journal) SLUICE_CHECK(files::write_atomically(file, verdict.kept));
  }
  const int descriptor = ::open(file.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);
  if (descriptor < 0) return fail(errno_error(errno, fmt::format("open {}", file.string())));
  crash::record_crashes(descriptor);
  return std::shared_ptr<CrashJournal>(new CrashJournal(file, descriptor, clock, std::move(verdict.held)));
}

std::optional<Quarantine> CrashJournal::held(const std::string& connector) const {
  const std::lock_guard lock(mutex_);
  const auto found = held_.find(connector);
  return found == held_.end() ? std::nullopt : std::optional(found->second);
}

Result<void> CrashJournal::release(const std::string& connector) {
  const std::lock_guard lock(mutex_);
  if (!held_.contains(connector)) return {};
  const std::string line = fmt::format("{} {} {}\n", clock_.wall().value(), connector, kReleased);
  const ssize_t written = ::write(descriptor_, line.data(), line.size());
  if (written != static_cast<ssize_t>(line.size()))
    return fail(errno_error(written < 0 ? errno : ENOSPC, fmt::format("write {}", file_.string())));
  if (::fdatasync(descriptor_) != 0) return fail(errno_error(errno, fmt::format("sync {}", file_.string())));
  held_.erase(connector);
  return {};
}

}  // namespace sluice::pipeline
