// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/worker/worker_process.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>

#include "runtime/base/lifeline.hpp"

namespace sluice::transform {
namespace {

constexpr int kWorkerCancelCheckMs = 50;
constexpr int kWorkerLifelineFd = 3;

struct WorkerChannel {
  FileDescriptor ours;
  FileDescriptor theirs;
};

// The child's end is above the descriptors that it will get, so that no dup2() overwrites it before its turn.
Result<WorkerChannel> worker_channel(int ours, int theirs) {
  const FileDescriptor low(theirs);
  WorkerChannel channel{FileDescriptor(ours), FileDescriptor(fcntl(theirs, F_DUPFD_CLOEXEC, kWorkerLifelineFd + 1))};
  if (!channel.theirs) return fail(errno_error(errno, "cannot pass a file descriptor to a transform's process"));
  return channel;
}

Result<WorkerChannel> worker_socket() {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return fail(errno_error(errno, "cannot create a socket for a transform's process"));
  return worker_channel(ends[0], ends[1]);
}

Result<WorkerChannel> worker_pipe(bool child_reads) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return fail(errno_error(errno, "cannot create a pipe for a transform's process"));
  return child_reads ? worker_channel(ends[1], ends[0]) : worker_channel(ends[0], ends[1]);
}

// Starts the program in a new process group with default signals, and fds[i] as its descriptor i. Returns an error number.
int spawn_worker(pid_t& pid, WorkerCommand& command, const std::array<int, kWorkerLifelineFd + 1>& fds) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  for (std::size_t i = 0; i < fds.size(); ++i) posix_spawn_file_actions_adddup2(&actions, fds.at(i), static_cast<int>(i));
  if (command.sealed) {
    posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO);
  }
  posix_spawn_file_actions_addclosefrom_np(&actions, kWorkerLifelineFd + 1);
  if (!command.directory.empty()) posix_spawn_file_actions_addchdir_np(&actions, command.directory.c_str());
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
  std::vector<char*> arguments(command.words.size() + 1);
  for (std::size_t i = 0; i < command.words.size(); ++i) arguments[i] = command.words[i].data();
  const std::array<char*, 1> no_variables{nullptr};
  const int error = posix_spawn(&pid, command.words.front().c_str(), &actions, &attributes, arguments.data(),
                                command.sealed ? no_variables.data() : environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  return error;
}

}  // namespace

Result<void> WorkerProcess::spawn() {
  SLUICE_TRY(WorkerChannel socket, worker_socket());
  SLUICE_TRY(WorkerChannel output, worker_pipe(/*child_reads=*/false));
  SLUICE_TRY(WorkerChannel lifeline, worker_pipe(/*child_reads=*/true));
  if (const int error =
          spawn_worker(pid_, command_, {socket.theirs.get(), output.theirs.get(), output.theirs.get(), lifeline.theirs.get()})) {
    pid_ = -1;
    return fail(errno_error(error, fmt::format("cannot start {}, which runs {} programs", command_.words.front(), command_.language)));
  }
  if (!kill_group_on_hangup(lifeline.theirs.get(), pid_) || fcntl(output.ours.get(), F_SETFL, O_NONBLOCK) != 0)
    return fail(errno_error(errno, "cannot set up the pipes of a transform's process"));
  socket_ = std::move(socket.ours);
  lifeline_ = std::move(lifeline.ours);
  if (!command_.sealed) output_ = std::move(output.ours);
  return {};
}

Result<void> WorkerProcess::start() {
  if (cancelled_) return fail(interrupted());
  if (pid_ > 0) return {};
  const auto spawned = spawn();
  const Result<std::string_view> loaded = spawned ? load() : fail(spawned.error());
  if (loaded && loaded->empty()) return {};
  stop();
  return fail(worker_unavailable(loaded ? std::string(*loaded) : loaded.error().message()));
}

Result<std::string_view> WorkerProcess::call(const std::string& request) {
  SLUICE_CHECK(start());
  auto reply = exchange(request);
  served_ = reply.has_value();
  return reply;
}

Result<std::string_view> WorkerProcess::exchange(const std::string& request) {
  const auto deadline = std::chrono::steady_clock::now() + command_.patience;
  std::string_view unsent(request.c_str(), request.size() + 1);
  std::array<char, 32U << 10> buffer;
  reply_.clear();
  while (!reply_.ends_with('\0')) {
    if (cancelled_ || std::chrono::steady_clock::now() > deadline) {
      stop();
      return fail(cancelled_ ? interrupted() : worker_unavailable(fmt::format("the {} process stopped responding", command_.language)));
    }
    // A child of the process may keep the socket open after the process has ended.
    const bool exited = has_exited();
    std::array<pollfd, 2> waiting{{{socket_.get(), static_cast<short>(unsent.empty() ? POLLIN : POLLOUT), 0}, {output_.get(), POLLIN, 0}}};
    if (poll(waiting.data(), waiting.size(), kWorkerCancelCheckMs) < 0) continue;
    if (waiting[1].revents != 0) read_output();
    if (waiting[0].revents == 0 && exited) return fail(reap());
    if (waiting[0].revents == 0) continue;
    const ssize_t count = unsent.empty() ? recv(socket_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT)
                                         : send(socket_.get(), unsent.data(), unsent.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) continue;
    if (count <= 0) return fail(reap());
    if (unsent.empty()) {
      reply_.append(buffer.data(), static_cast<std::size_t>(count));
    } else {
      unsent.remove_prefix(static_cast<std::size_t>(count));
    }
  }
  reply_.pop_back();
  return reply_;
}

// One read takes all that a pipe holds.
void WorkerProcess::read_output() {
  if (!output_) return;
  std::string text(64U << 10, '\0');
  const ssize_t count = read(output_.get(), text.data(), text.size());
  if (count > 0) printed(std::string_view(text).substr(0, static_cast<std::size_t>(count)));
  if (count == 0) output_.reset();
}

bool WorkerProcess::has_exited() const {
  siginfo_t exit{};
  return waitid(P_PID, static_cast<id_t>(pid_), &exit, WEXITED | WNOHANG | WNOWAIT) == 0 && exit.si_pid != 0;
}

int WorkerProcess::stop() {
  if (pid_ <= 0) return 0;
  kill(-pid_, SIGKILL);
  kill(pid_, SIGKILL);  // it may have left its group
  int status = 0;
  while (waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
  }
  pid_ = -1;
  served_ = false;
  socket_.reset();
  output_.reset();
  lifeline_.reset();
  return status;
}

Error WorkerProcess::reap() {
  // An interpreter that fails to start closes the socket before it exits.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  while (!has_exited() && !cancelled_ && std::chrono::steady_clock::now() < deadline) poll(nullptr, 0, 1);
  read_output();
  const int status = stop();
  const int signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
  if (signal == SIGKILL || signal == SIGTERM || signal == SIGINT || signal == SIGHUP)
    return worker_unavailable(fmt::format("the {} process was killed; check for an out-of-memory kill", command_.language));
  return explain_exit(status);
}

Error WorkerProcess::interrupted() const {
  return worker_unavailable(fmt::format("{} was interrupted because the connector is stopping", command_.language));
}

}  // namespace sluice::transform
