// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/process/process_group.hpp"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <system_error>

#include <fmt/format.h>
#include <sluice/outcome.hpp>

namespace sluice {
namespace {

constexpr int kFirstFile = 3;
constexpr int kSpareDescriptors = 16;
constexpr int kPipeBytes = 1 << 20;
constexpr int kTerminateGraceMs = 500;
constexpr std::array kInherited{"PATH", "HOME", "USER", "LOGNAME", "LANG", "LC_ALL", "TZ", "TMPDIR", "SSL_CERT_FILE", "SSL_CERT_DIR"};

[[noreturn]] void throw_start_failure(std::string_view what, int error) {
  throw ConnectorError("tap.cannot_start", fmt::format("cannot {}: {}", what, std::generic_category().message(error)),
                       {.hint = "check `command` and `directory`, and that the daemon's user can run the program and its interpreter"});
}

// Moves a new descriptor above those that a child receives, so that assigning one of them cannot overwrite another.
FileDescriptor owned_high(int fd) {
  const FileDescriptor low(fd);
  FileDescriptor high(low ? ::fcntl(fd, F_DUPFD_CLOEXEC, kSpareDescriptors) : -1);
  if (!high) throw_start_failure("open a descriptor", errno);
  return high;
}

struct Pipe {
  Pipe() {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) throw_start_failure("create a pipe", errno);
    write.reset(ends[1]);
    read = owned_high(ends[0]);
    write = owned_high(::fcntl(ends[1], F_DUPFD_CLOEXEC, 0));
  }
  FileDescriptor read;
  FileDescriptor write;
};

FileDescriptor memory_file(std::string_view content) {
  FileDescriptor file = owned_high(::memfd_create("sluice-tap", MFD_CLOEXEC));
  if (::fchmod(file.get(), S_IRUSR | S_IWUSR) != 0) throw_start_failure("protect a file in memory", errno);
  while (!content.empty()) {
    const ssize_t written = ::write(file.get(), content.data(), content.size());
    if (written < 0 && errno != EINTR) throw_start_failure("write a file in memory", errno);
    if (written > 0) content.remove_prefix(static_cast<std::size_t>(written));
  }
  return file;
}

std::vector<std::string> environment_of(std::map<std::string, std::string> variables) {
  for (const char* name : kInherited) {
    if (const char* value = std::getenv(name)) variables.emplace(name, value);  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  }
  variables.emplace("PYTHONIOENCODING", "utf-8");
  variables.emplace("DO_NOT_TRACK", "1");
  std::vector<std::string> out;
  out.reserve(variables.size());
  for (const auto& [name, value] : variables) out.push_back(fmt::format("{}={}", name, value));
  return out;
}

std::vector<char*> pointers_to(std::vector<std::string>& texts) {
  std::vector<char*> out(texts.size() + 1);
  for (std::size_t i = 0; i < texts.size(); ++i) out[i] = texts[i].data();
  return out;
}

// `descriptors` become 0, 1, 2 and so on; a negative one is /dev/null. A `group` of 0 starts a new group.
pid_t spawn_in_group(pid_t group, std::vector<std::string> arguments, std::vector<std::string> environment, const std::string& directory,
                     const std::vector<int>& descriptors) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  int target = 0;
  for (const int fd : descriptors) {
    if (fd < 0) posix_spawn_file_actions_addopen(&actions, target, "/dev/null", O_RDWR, 0);
    if (fd >= 0) posix_spawn_file_actions_adddup2(&actions, fd, target);
    ++target;
  }
  posix_spawn_file_actions_addclosefrom_np(&actions, target);
  posix_spawn_file_actions_addchdir_np(&actions, directory.c_str());
  // The daemon blocks and ignores signals. The leader keeps them all blocked until its trap is set.
  sigset_t all;
  sigset_t none;
  sigfillset(&all);
  sigemptyset(&none);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, group == 0 ? &all : &none);
  posix_spawnattr_setsigdefault(&attributes, &all);
  posix_spawnattr_setpgroup(&attributes, group);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
  pid_t pid = 0;
  const int error = ::posix_spawnp(&pid, arguments.front().c_str(), &actions, &attributes, pointers_to(arguments).data(),
                                   pointers_to(environment).data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) throw_start_failure(fmt::format("run {} in {}", arguments.front(), directory), error);
  return pid;
}

void wait_for_end(pid_t pid) {
  while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) {
  }
}

}  // namespace

ProcessGroup::ProcessGroup(const ProcessSpec& spec) {
  Pipe lifeline;
  std::vector<int> held{lifeline.read.get(), -1, -1};
  for (const ProcessSpec::File& file : spec.files) held.push_back(files_.emplace_back(memory_file(file.content)).get());
  members_.leader =
      spawn_in_group(0, {"/bin/sh", "-c", "trap '' HUP INT TERM; read -r _; kill -s KILL 0", "sluice-tap-guard"}, {}, "/", held);
  lifeline_ = std::move(lifeline.write);

  std::vector<std::string> arguments = spec.arguments;
  int number = kFirstFile;
  std::map<std::string, std::string> variables = spec.env;
  for (const ProcessSpec::File& file : spec.files) {
    const std::string path = fmt::format("/proc/{}/fd/{}", members_.leader, number++);
    if (file.variable.empty()) {
      arguments.insert(arguments.end(), {file.flag, path});
    } else {
      variables[file.variable] = path;
    }
  }
  Pipe output;
  Pipe errors;
  ::fcntl(output.read.get(), F_SETPIPE_SZ, kPipeBytes);  // lets the program work during an append; the default size works too
  ::fcntl(output.read.get(), F_SETFL, O_NONBLOCK);
  ::fcntl(errors.read.get(), F_SETFL, O_NONBLOCK);
  members_.program = spawn_in_group(members_.leader, std::move(arguments), environment_of(std::move(variables)),
                                    spec.directory.empty() ? "/" : spec.directory, {-1, output.write.get(), errors.write.get()});
  output_ = std::move(output.read);
  errors_ = std::move(errors.read);
}

std::string ProcessGroup::read_file(std::size_t index) const {
  constexpr off_t kBytesMax = 2 << 20;
  const off_t length = ::lseek(files_.at(index).get(), 0, SEEK_END);
  std::string content(static_cast<std::size_t>(std::clamp<off_t>(length, 0, kBytesMax)), '\0');
  const ssize_t size = ::pread(files_.at(index).get(), content.data(), content.size(), 0);
  content.resize(size < 0 ? 0 : static_cast<std::size_t>(size));
  return content;
}

std::optional<int> ProcessGroup::Members::reap() {
  if (status) return status;
  int found = 0;
  const pid_t ended = ::waitpid(program, &found, WNOHANG);
  if (ended == program) status = found;
  if (ended < 0 && errno == ECHILD) status = W_EXITCODE(255, 0);  // SIGCHLD is ignored, so the result is unknown
  return status;
}

// The leader is reaped last, so the group's id cannot be reused while it is signalled.
ProcessGroup::Members::~Members() {
  if (leader == 0) return;
  if (program != 0 && !reap()) {
    ::kill(-leader, SIGTERM);
    const FileDescriptor process(static_cast<int>(::syscall(SYS_pidfd_open, program, 0)));
    pollfd end{process.get(), POLLIN, 0};
    ::poll(&end, 1, kTerminateGraceMs);
  }
  ::kill(-leader, SIGKILL);
  if (program != 0 && !status) {
    ::kill(program, SIGKILL);  // it may have left the group
    wait_for_end(program);
  }
  wait_for_end(leader);
}

}  // namespace sluice
