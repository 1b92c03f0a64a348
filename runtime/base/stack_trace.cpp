// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/stack_trace.hpp"

#include <execinfo.h>
#include <fcntl.h>
#include <link.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <span>

#include "runtime/base/signal_safe_line.hpp"

namespace sluice::crash {
namespace {

using SteadyTime = std::chrono::steady_clock::time_point;

constexpr const char* kSymbolizer = "/usr/bin/addr2line";
// The other threads keep running until the trace is written, so later frames go without source lines.
constexpr std::chrono::seconds kSymbolizeTimeMax{3};
constexpr std::size_t kFramesMax = 32;

std::size_t read_until(int file, std::span<char> buffer, SteadyTime deadline) {
  std::size_t size = 0;
  while (size < buffer.size()) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd readable{file, POLLIN, 0};
    if (left.count() <= 0 || ::poll(&readable, 1, static_cast<int>(left.count())) <= 0) break;
    const ssize_t count = ::read(file, buffer.data() + size, buffer.size() - size);
    if (count <= 0) break;
    size += static_cast<std::size_t>(count);
  }
  return size;
}

// Returns "function at file:line" in `buffer`, or nothing if the library has no symbols.
std::string_view symbolize(const char* library, const char* offset, std::span<char> buffer, SteadyTime deadline) {
  std::array<int, 2> ends{};
  if (std::chrono::steady_clock::now() >= deadline || ::access(kSymbolizer, X_OK) != 0 || ::pipe2(ends.data(), O_CLOEXEC) != 0) return {};
  const pid_t child = ::_Fork();
  if (child == 0) {
    const std::array<const char*, 6> arguments{kSymbolizer, "-Cfp", "-e", library, offset, nullptr};
    const std::array<char*, 1> environment{nullptr};
    ::dup2(ends[1], STDOUT_FILENO);
    ::dup2(::open("/dev/null", O_WRONLY | O_CLOEXEC), STDERR_FILENO);
    ::execve(kSymbolizer, const_cast<char* const*>(arguments.data()), environment.data());
    ::_exit(1);
  }
  ::close(ends[1]);
  std::string_view text(buffer.data(), read_until(ends[0], buffer, deadline));
  ::close(ends[0]);
  if (child > 0 && ::kill(child, SIGKILL) == 0) ::waitpid(child, nullptr, 0);
  text = text.substr(0, std::min({text.find('\n'), text.find(" at ??"), text.find(" at :")}));
  return text.starts_with("??") ? std::string_view() : text;
}

struct CodeLocation {
  std::uintptr_t address = 0;
  const char* file = nullptr;  // empty for the program; null if no loaded file contains the address
  std::uintptr_t offset = 0;
};

int match_loaded_file(dl_phdr_info* file, std::size_t /*size*/, void* data) {
  auto& location = *static_cast<CodeLocation*>(data);
  location.offset = location.address - file->dlpi_addr;
  for (const auto& segment : std::span(file->dlpi_phdr, file->dlpi_phnum)) {
    if (segment.p_type == PT_LOAD && location.offset - segment.p_vaddr < segment.p_memsz) location.file = file->dlpi_name;
  }
  return location.file != nullptr ? 1 : 0;
}

void print_frame(std::int64_t number, std::uintptr_t address, SteadyTime deadline) {
  Line line;
  line.add("  #");
  line.add(number);
  line.add(" ");
  CodeLocation location{.address = address};
  ::dl_iterate_phdr(match_loaded_file, &location);
  if (location.file != nullptr) {
    Line offset;
    offset.add("0x");
    offset.add(static_cast<std::int64_t>(location.offset), 16);
    const std::string_view path(location.file);
    line.add(path.empty() ? ::program_invocation_short_name : path.substr(path.rfind('/') + 1));
    line.add("+");
    line.add(offset.c_str());
    std::array<char, 1024> buffer{};
    // The program's own debug information takes seconds to load.
    const std::string_view source = path.empty() ? "" : symbolize(location.file, offset.c_str(), buffer, deadline);
    if (!source.empty()) line.add(" ");
    line.add(source);
  } else {
    line.add("unknown code");
  }
  line.add("\n");
  line.append_to(STDERR_FILENO);
}

}  // namespace

void prepare_stack_traces() {
  void* frame = nullptr;
  ::backtrace(&frame, 1);
}

void print_stack_trace(std::string_view signal, const void* skip_through) {
  Line heading;
  heading.add(kStackTraceHeading);
  heading.add(signal);
  heading.add(":\n");
  heading.append_to(STDERR_FILENO);
  std::array<void*, kFramesMax> storage{};
  std::span<void*> frames(storage.data(), static_cast<std::size_t>(::backtrace(storage.data(), storage.size())));
  if (const auto handler = std::ranges::find(frames, skip_through); handler != frames.end()) frames = {handler + 1, frames.end()};
  const SteadyTime deadline = std::chrono::steady_clock::now() + kSymbolizeTimeMax;
  for (std::size_t i = 0; i < frames.size(); ++i) {
    // Every frame but the first holds a return address, which can lie on the line after the call.
    print_frame(static_cast<std::int64_t>(i), reinterpret_cast<std::uintptr_t>(frames[i]) - (i == 0 ? 0 : 1), deadline);
  }
}

}  // namespace sluice::crash
