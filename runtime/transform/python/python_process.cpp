// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/python/python_process.hpp"

#include <fmt/format.h>
#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <span>

#include "runtime/base/embedded_file.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/transform/worker/messages.hpp"

namespace sluice::embedded {
std::span<const EmbeddedFile> python_worker();
}

namespace sluice::transform {
namespace {

constexpr int kPythonExitMemory = 11;
constexpr Duration kPythonLoadTimeMin = std::chrono::seconds(30);
constexpr std::size_t kPythonLineBytesMax = 4096;
constexpr std::size_t kPythonTracebackBytesMax = 1000;
constexpr std::size_t kPythonLogLinesMax = 100;
constexpr std::chrono::seconds kPythonLogWindow{10};

// Reads the guard and the worker from the socket, which keeps the command line short. A form feed separates them.
// `python -c` searches the working directory, where a file could shadow their imports.
constexpr const char* kPythonBootstrap =
    R"(import sys; sys.path[:] = filter(None, sys.path); parts = sys.stdin.buffer.read(int(sys.argv[1]))[:-1].split(b"\f"); )"
    R"(guard = sys.modules["_sluice_guard"] = type(sys)("_sluice_guard"); exec(compile(parts[0], "<sluice>", "exec"), vars(guard)); )"
    R"(exec(compile(parts[1], "<sluice>", "exec")))";

std::string_view python_worker_source() {
  static const std::string source = fmt::format("{}\f{}", embedded::python_worker()[0].contents, embedded::python_worker()[1].contents);
  return source;
}

}  // namespace

// The script's path is an argument only so that `ps` shows it. With -c, Python can import from the working directory before the worker
// runs, so that must not be a directory that a sink can write.
PythonProcess::PythonProcess(PythonSettings settings)
    : WorkerProcess({.language = "Python",
                     .words = {settings.interpreter, "-B", "-u", "-X", "utf8", "-c", kPythonBootstrap,
                               std::to_string(python_worker_source().size() + 1), settings.script.string()},
                     .directory = "/",
                     .patience = std::chrono::minutes(1) + 2 * settings.timeout}),
      settings_(std::move(settings)) {}

Result<std::string_view> PythonProcess::load() {
  unfinished_line_.clear();
  last_line_.clear();
  fatal_traceback_.clear();
  loading_ = true;
  auto reply = exchange(std::string(python_worker_source()));
  if (reply && reply->empty()) reply = exchange(settings_.setup);
  loading_ = false;
  return reply;
}

Error PythonProcess::explain_exit(int status) const {
  const int signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
  std::string what;
  if (signal == SIGALRM) {
    const Duration limit = loading_ ? std::max(settings_.timeout, kPythonLoadTimeMin) : settings_.timeout;
    what = fmt::format("the script ran for more than {}; fix it or raise its timeout", format_duration(limit));
  } else if (signal != 0) {
    const char* const name = sigabbrev_np(signal);
    what = fmt::format("the Python process crashed with SIG{}", name != nullptr ? name : std::to_string(signal));
  } else if (WEXITSTATUS(status) == kPythonExitMemory) {
    what = fmt::format("the script used more than {} of memory; fix it or raise its memory_limit", format_size(settings_.memory));
  } else {
    what = fmt::format("{} ended with exit status {}", settings_.interpreter, WEXITSTATUS(status));
    if (loading_ && !last_line_.empty()) what += ": " + last_line_;
  }
  if (!fatal_traceback_.empty()) what += "; traceback, innermost first: " + fatal_traceback_;
  return {Errc::kLimit, loading_ ? fmt::format("cannot load {}: {}", settings_.script.string(), what) : what};
}

void PythonProcess::printed(std::string_view text) {
  while (!text.empty()) {
    const bool ends = text.contains('\n');
    const std::string_view piece = take_line(text);
    if (unfinished_line_.size() <= kPythonLineBytesMax) unfinished_line_ += piece;
    if (!ends) return;
    // A cut could split a secret, which the log would then not mask.
    log_line(unfinished_line_.size() > kPythonLineBytesMax ? "(a line of more than 4 KiB)" : std::string_view(unfinished_line_));
    unfinished_line_.clear();
  }
}

void PythonProcess::log_line(std::string_view line) {
  if (line.empty()) return;
  last_line_ = line;
  if (line.ends_with("(most recent call first):")) {
    fatal_traceback_.clear();
  } else if (!line.starts_with("  File \"")) {
    // Only the fault handler's own summary may follow its frames.
    if (!line.starts_with("Extension modules:")) fatal_traceback_.clear();
  } else if (!line.starts_with("  File \"<s") && fatal_traceback_.size() < kPythonTracebackBytesMax) {
    fatal_traceback_.append(fatal_traceback_.empty() ? "" : "; ").append(line.substr(2));
  }
  if (const auto now = std::chrono::steady_clock::now(); now >= log_window_end_) {
    log_window_end_ = now + kPythonLogWindow;
    lines_in_window_ = 0;
  }
  if (++lines_in_window_ > kPythonLogLinesMax + 1) return;
  logging::Logger().info("{}: {}", settings_.script.filename().string(),
                         lines_in_window_ <= kPythonLogLinesMax ? line : "(more than 100 lines in 10 seconds; the rest is not logged)");
}

}  // namespace sluice::transform
