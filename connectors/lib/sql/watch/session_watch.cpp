// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/watch/session_watch.hpp"

#include <fcntl.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <condition_variable>
#include <map>
#include <mutex>
#include <utility>

namespace sluice::sql {
namespace {

using Clock = std::chrono::steady_clock;

// A stall is found after 30 to 35 seconds, well within the default `process.call_timeout`.
constexpr std::chrono::seconds kSampleInterval{5};
constexpr int kSamplesPerProbe = 3;
constexpr int kProbesPerStall = 2;
constexpr int kSamplesPerLongCall = 12;
constexpr std::chrono::minutes kRepeatWindow{5};

// A proxy that has buffered a large statement for a slow link looks stalled. Each repetition doubles the time, so the statement ends.
class StallHistory {
 public:
  static StallHistory& of_process() {
    static StallHistory history;
    return history;
  }

  int probes_needed(const std::string& connector, Clock::time_point opened) {
    const std::scoped_lock lock(mutex_);
    std::erase_if(last_, [](const auto& entry) { return Clock::now() - entry.second.time > kRepeatWindow; });
    const auto last = last_.find(connector);
    return last != last_.end() && last->second.time < opened ? 2 * last->second.probes : kProbesPerStall;
  }
  void add(const std::string& connector, int probes) {
    const std::scoped_lock lock(mutex_);
    last_[connector] = {.time = Clock::now(), .probes = probes};
  }

 private:
  struct Stall {
    Clock::time_point time;
    int probes = 0;
  };

  std::mutex mutex_;
  std::map<std::string, Stall> last_;
};

bool await_next_sample(const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  return !std::condition_variable_any().wait_for(lock, stop, kSampleInterval, [&] { return stop.stop_requested(); });
}

}  // namespace

SessionWatch::SessionWatch(const Context& context, int socket, const char* error_code)
    : context_(context), socket_(::fcntl(socket, F_DUPFD_CLOEXEC, 0)) {
  if (socket_ < 0) throw ConnectorError(error_code, "too many open files");
  thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

SessionWatch::~SessionWatch() {
  disable();
  ::close(socket_);
  if (is_started_) abandon(std::move(session_));
}

void SessionWatch::start(ServerSession session, Connect connect) {
  session_ = std::move(session);
  connect_ = std::move(connect);
  is_started_ = true;
}

void SessionWatch::end_wait() {
  wait_.store((wait_.load(std::memory_order_relaxed) | 1U) + 1, std::memory_order_relaxed);
  const Clock::time_point now = Clock::now();
  if (now - shown_alive_ < kSampleInterval) return;
  shown_alive_ = now;
  // A one-off job has no stall limit, and would not take a source that wakes it for idle.
  if (!context_.is_one_off()) context_.wake();
}

void SessionWatch::interrupt() const {
  ::shutdown(socket_, SHUT_RDWR);
}

std::optional<std::uint64_t> SessionWatch::activity() const {
  const std::uint64_t wait = wait_;
  pollfd unread{.fd = socket_, .events = POLLIN, .revents = 0};
  if (wait % 2 == 0 || ::poll(&unread, 1, 0) != 0) return std::nullopt;
  tcp_info traffic{};  // stays zero for a Unix socket
  socklen_t size = sizeof traffic;
  ::getsockopt(socket_, IPPROTO_TCP, TCP_INFO, &traffic, &size);
  return wait + traffic.tcpi_bytes_received + (has_heartbeats_ ? 0 : traffic.tcpi_bytes_acked);
}

void SessionWatch::run(const std::stop_token& stop) {
  while (!has_stalled_ && await_next_sample(stop)) {
    try {
      for (auto now = activity(); now && !has_stalled_ && !stop.stop_requested(); now = activity()) follow_silence(*now, stop);
    } catch (const std::exception& error) {
      context_.log(LogLevel::kDebug, std::string("cannot inspect the session of a silent connection: ") + error.what());
    }
    show_long_call(false);
  }
  if (has_stalled_) interrupt();
}

void SessionWatch::follow_silence(std::uint64_t silent_at, const std::stop_token& stop) {
  const std::string connector(context_.connector_key());
  const int needed = StallHistory::of_process().probes_needed(connector, opened_);
  int probes = 0;
  for (int sample = 1; await_next_sample(stop) && activity() == silent_at; ++sample) {
    if (sample % kSamplesPerProbe != 0) continue;
    const Query second = is_started_ ? probe(stop, sample >= kSamplesPerLongCall) : nullptr;
    probes = is_started_ && !second ? 0 : probes + 1;
    if (probes < needed || activity() != silent_at) continue;
    if (second) StallHistory::of_process().add(connector, needed);
    has_stalled_ = true;
    // The next connection would do this too, but it may be in another process.
    if (second) session_.end(second);
    return;
  }
}

void SessionWatch::show_long_call(bool is_long) {
  constexpr const char* kCode = "pipeline.long_call";
  if (is_long) {
    context_.set_condition({.code = kCode,
                            .severity = Severity::kInfo,
                            .text = "the server has been running one statement, or waiting for a lock, for over a minute"});
  } else if (shows_long_call_) {
    context_.clear_condition(kCode);
  }
  shows_long_call_ = is_long;
}

Query SessionWatch::probe(const std::stop_token& stop, bool is_long) {
  Query second = connect_(stop);
  end_abandoned_sessions(session_.owner, second);  // this session may be waiting for their locks
  const SessionState state = session_.state(second);
  show_long_call(is_long && state == SessionState::kBusy);
  if (state == SessionState::kBusy || state == SessionState::kUnknown || (state == SessionState::kStreaming && !has_heartbeats_))
    return nullptr;
  return second;
}

}  // namespace sluice::sql
