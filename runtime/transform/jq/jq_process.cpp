// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/jq/jq_process.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>

#include "runtime/transform/jq/protocol.hpp"
#include "runtime/transform/json.hpp"

namespace sluice::transform {
namespace {

constexpr int kJqCancelCheckMs = 50;

// The record is not at fault, so the caller must retry it.
Error jq_unavailable(std::string message) {
  return {Errc::kTimeout, std::move(message)};
}

}  // namespace

Result<void> JqProcess::spawn() {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return fail(errno_error(errno, "cannot create a socket for jq"));
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO);
  posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
  posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
  std::string flag = "--serve";
  const std::array<char*, 3> arguments{settings_.worker.data(), flag.data(), nullptr};
  const std::array<char*, 1> environment{nullptr};
  const int error = posix_spawn(&pid_, arguments[0], &actions, nullptr, arguments.data(), environment.data());
  posix_spawn_file_actions_destroy(&actions);
  close(ends[1]);
  if (error != 0) {
    close(ends[0]);
    pid_ = -1;
    return fail(errno_error(error, fmt::format("cannot start {}, which runs jq programs", settings_.worker)));
  }
  socket_ = ends[0];
  return {};
}

Result<void> JqProcess::start() {
  if (cancelled_) return fail(jq_unavailable("jq was interrupted because the connector is stopping"));
  if (pid_ > 0) return {};
  std::string program;
  SLUICE_CHECK(write_json(Value::string(settings_.program), program));
  auto started = spawn();
  if (started) {
    started = exchange(fmt::format(R"({{"program":{},"metadata":{},"timeout_ms":{},"memory_bytes":{}}})", program, settings_.metadata,
                                   settings_.timeout.count(), settings_.memory.bytes));
  }
  if (started && reply_.empty()) return {};
  stop();
  return fail(jq_unavailable(started ? reply_ : started.error().message()));
}

Result<std::string_view> JqProcess::call(const std::string& request) {
  SLUICE_CHECK(start());
  SLUICE_CHECK(exchange(request));
  return reply_;
}

Result<void> JqProcess::exchange(const std::string& request) {
  // The process enforces the CPU limit itself. This deadline is for one that is not being scheduled.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1) + 20 * settings_.timeout;
  std::string_view unsent(request.c_str(), request.size() + 1);
  std::array<char, 32U << 10> buffer;
  reply_.clear();
  while (!reply_.ends_with('\0')) {
    if (cancelled_ || std::chrono::steady_clock::now() > deadline) {
      stop();
      return fail(
          jq_unavailable(cancelled_ ? "jq was interrupted because the connector is stopping" : "the jq process stopped responding"));
    }
    pollfd waiting{socket_, static_cast<short>(unsent.empty() ? POLLIN : POLLOUT), 0};
    if (poll(&waiting, 1, kJqCancelCheckMs) <= 0) continue;
    const ssize_t count = unsent.empty() ? recv(socket_, buffer.data(), buffer.size(), MSG_DONTWAIT)
                                         : send(socket_, unsent.data(), unsent.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) continue;
    if (count <= 0) return fail(explain_exit(stop()));
    if (unsent.empty()) {
      reply_.append(buffer.data(), static_cast<std::size_t>(count));
    } else {
      unsent.remove_prefix(static_cast<std::size_t>(count));
    }
  }
  reply_.pop_back();
  return {};
}

int JqProcess::stop() {
  if (pid_ <= 0) return 0;
  kill(pid_, SIGKILL);
  close(socket_);
  int status = 0;
  while (waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
  }
  pid_ = -1;
  return status;
}

Error JqProcess::explain_exit(int status) const {
  if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL)
    return jq_unavailable("the jq process was killed; check for an out-of-memory kill");
  const int code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  if (code == kJqExitTimeout) {
    return {Errc::kLimit,
            fmt::format("jq used more than {} of CPU time; fix the program or raise its timeout", format_duration(settings_.timeout))};
  }
  if (code == kJqExitMemory) {
    return {Errc::kLimit,
            fmt::format("jq used more than {} of memory; fix the program or raise its memory_limit", format_size(settings_.memory))};
  }
  return {Errc::kLimit, fmt::format("the jq process crashed with exit status {}", code)};
}

}  // namespace sluice::transform
