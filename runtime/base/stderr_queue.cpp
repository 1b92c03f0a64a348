// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/stderr_queue.hpp"

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <system_error>
#include <utility>

namespace sluice::logging {
namespace {

constexpr int kStderrPatienceMs = 100;

// Returns the rest of the text if the reader takes nothing for `timeout_ms`, where -1 is no limit. A failed write discards the rest.
std::string_view write_while_ready(std::string_view text, int timeout_ms) {
  // A pipe that is ready takes PIPE_BUF bytes without blocking. O_NONBLOCK would also affect the other processes that share it.
  struct stat status{};
  const bool is_file = ::fstat(STDERR_FILENO, &status) == 0 && S_ISREG(status.st_mode);
  while (!text.empty()) {
    pollfd target{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
    const int ready = ::poll(&target, 1, timeout_ms);
    if (ready == 0) return text;
    if (ready < 0 && errno == EINTR) continue;
    const std::string_view part = is_file ? text : text.substr(0, PIPE_BUF);
    const ssize_t written = ::write(STDERR_FILENO, part.data(), part.size());
    if (written < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (written <= 0) break;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

}  // namespace

bool StderrQueue::write(std::string_view text) {
  const std::lock_guard lock(mutex_);
  if (is_draining_) {
    if (queued_.size() >= kQueuedBytesMax) return false;
    queued_ += text;
    return true;
  }
  const std::string_view rest = write_while_ready(text, kStderrPatienceMs);
  if (rest.empty()) return true;
  if (drainer_.joinable()) drainer_.join();  // it has finished
  try {
    drainer_ = std::thread([this] { drain(); });
  } catch (const std::system_error&) {
    return false;
  }
  queued_ = rest;
  is_draining_ = true;
  return true;
}

void StderrQueue::flush(std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  drained_.wait_for(lock, timeout, [this] { return !is_draining_; });
}

void StderrQueue::drain() {
  std::unique_lock lock(mutex_);
  while (!queued_.empty()) {
    const std::string text = std::exchange(queued_, {});
    lock.unlock();
    write_while_ready(text, -1);
    lock.lock();
  }
  is_draining_ = false;
  drained_.notify_all();
}

}  // namespace sluice::logging
