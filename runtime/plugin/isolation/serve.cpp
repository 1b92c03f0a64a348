// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/isolation/serve.hpp"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <functional>
#include <mutex>
#include <new>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "runtime/base/stack_trace.hpp"
#include "runtime/plugin/host_table.hpp"
#include "runtime/plugin/isolation/host_requests.hpp"
#include "runtime/plugin/isolation/served.hpp"
#include "runtime/plugin/isolation/shared_area.hpp"
#include "runtime/plugin/open_plugin.hpp"

namespace sluice::isolation {

namespace {

constexpr int kNice = 10;                             // the plugin yields to the daemon
constexpr std::size_t kAnswerEndBytesMax = 1u << 20;  // an outcome and the metrics

void send_event(const ByteVector& event, int flags) {
  (void)::send(kEventsFd, event.data(), event.size(), flags | MSG_NOSIGNAL);
}

std::string_view cut(std::string_view text) {
  return text.substr(0, kEventTextBytesMax);
}

// Logs, wakes and retries go to the daemon. A log message that the daemon does not take at once is lost; nothing else is.
class EventServices final : public plugin::HostServices {
 public:
  EventServices(std::int32_t level_min, bool is_sink) : is_sink_(is_sink), level_min_(level_min) {}

  bool log_enabled(plugin::LogLevel level) override { return static_cast<std::int32_t>(level) >= level_min_; }
  void log(plugin::LogLevel level, std::string_view file, std::uint32_t line, std::string_view message) override {
    ByteVector event;
    ByteWriter out(event);
    out.put(static_cast<std::uint8_t>(ChildEvent::kLog));
    out.put(static_cast<std::int32_t>(level));
    out.put(line);
    out.put_sized(cut(file));
    out.put_sized(cut(message));
    send_event(event, MSG_DONTWAIT);
  }
  void wake() override {
    // A sink has nothing to poll, so its wake shows that a long call is alive.
    if (is_sink_) send_event({static_cast<std::byte>(ChildEvent::kProgress)}, 0);
    send_event({static_cast<std::byte>(ChildEvent::kWake)}, 0);
  }
  void retrying(std::uint32_t attempt, std::chrono::milliseconds wait, const plugin::Outcome& error) override {
    ByteVector event;
    ByteWriter out(event);
    out.put(static_cast<std::uint8_t>(ChildEvent::kRetrying));
    out.put(attempt);
    out.put(static_cast<std::uint64_t>(wait.count()));
    put_outcome(out, error);
    send_event(event, 0);
  }

 private:
  bool is_sink_;
  std::int32_t level_min_;
};

void send_condition(const plugin::Condition& condition, bool is_set) {
  ByteVector event;
  ByteWriter out(event);
  out.put(static_cast<std::uint8_t>(ChildEvent::kCondition));
  out.put(static_cast<std::uint8_t>(is_set ? 1 : 0));
  out.put(static_cast<std::int32_t>(condition.severity));
  for (const std::string* text : {&condition.code, &condition.subject, &condition.text, &condition.hint}) out.put_sized(cut(*text));
  send_event(event, 0);
}

void send_table(const plugin::TableStatus& table, bool is_set) {
  ByteVector event;
  ByteWriter out(event);
  out.put(static_cast<std::uint8_t>(ChildEvent::kTable));
  out.put(static_cast<std::uint8_t>(is_set ? kTableIsSet | (table.needs_snapshot ? kTableNeedsSnapshot : 0) : 0));
  out.put(table.rows_done);
  out.put(table.rows_total);
  out.put(table.lag_ms);
  for (const std::string* text : {&table.name, &table.state, &table.text, &table.hint}) out.put_sized(cut(*text));
  send_event(event, 0);
}

// A service manager may signal every process of the service, but the daemon needs this one until it has drained, and then kills it.
// SIG_IGN would pass to the programs that the plugin starts. A handler ends at exec, and lets the signal end a forked child.
void survive_stop_signals() {
  static const pid_t kServer = ::getpid();
  struct sigaction action{};
  action.sa_flags = SA_RESTART;
  action.sa_handler = [](int number) {
    if (::getpid() == kServer) return;
    (void)std::signal(number, SIG_DFL);
    (void)std::raise(number);
  };
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) ::sigaction(number, &action, nullptr);
}

class Server {
 public:
  Server(std::filesystem::path file, SharedArea area) : file_(std::move(file)), area_(std::move(area)) {}

  int run() {
    int code = EXIT_FAILURE;
    // The kernel delivers a signal for the process to its main thread, where it would interrupt the plugin's system calls.
    std::thread calls([this, &code] {
      crash::trace_crashes();
      std::thread cancels([this] { take_cancel(); });
      code = take_calls();
      ::shutdown(kEventsFd, SHUT_RD);
      cancels.join();
      served_.reset();
    });
    take_events();
    calls.join();
    return code;
  }

 private:
  enum class Cancel : std::uint8_t { kWaiting, kRequested, kNever };

  int take_calls() {
    for (;;) {
      std::array<std::byte, 32> packet{};
      const ssize_t got = ::recv(kCallsFd, packet.data(), packet.size(), MSG_TRUNC);
      if (got < 0 && errno == EINTR) continue;
      if (got <= 0) return EXIT_SUCCESS;
      const auto call = decode_call(Bytes(packet).first(std::min(packet.size(), static_cast<std::size_t>(got))));
      if (!call || call->bytes > kAreaBytes) return EXIT_FAILURE;
      answer(*call);
    }
  }

  void take_events() {
    ByteVector event(kEventBytesMax);
    for (;;) {
      const ssize_t got = ::recv(kEventsFd, event.data(), event.size(), 0);
      if (got < 0 && errno == EINTR) continue;
      if (got <= 0) break;
      const Bytes body = Bytes(event).subspan(1, static_cast<std::size_t>(got) - 1);
      if (event[0] == static_cast<std::byte>(HostEvent::kResponse)) requests_.take_response(body);
      if (event[0] == static_cast<std::byte>(HostEvent::kCancel)) end_wait_for_cancel(Cancel::kRequested);
    }
    requests_.close();
    end_wait_for_cancel(Cancel::kNever);
  }

  void end_wait_for_cancel(Cancel how) {
    Cancel waiting = Cancel::kWaiting;
    if (cancel_.compare_exchange_strong(waiting, how)) cancel_.notify_all();
  }

  // Has its own thread, because the plugin's cancel may wait for a thread that waits for a response from take_events().
  void take_cancel() {
    cancel_.wait(Cancel::kWaiting);
    const std::lock_guard lock(mutex_);
    if (cancel_ == Cancel::kRequested && served_) served_->cancel();
  }

  plugin::JobServices job_services(std::uint8_t offers) {
    plugin::JobServices job;
    if ((offers & kOffersLasting) != 0) job.lasting = std::bind_front(&HostRequests::lasting, &requests_);
    if ((offers & kOffersSecretState) != 0) job.secret_state = std::bind_front(&HostRequests::secret, &requests_);
    if ((offers & kOffersTopicCopy) != 0) job.topic_copy = std::bind_front(&HostRequests::topic_copy, &requests_);
    if ((offers & kOffersOneOff) != 0) {
      job.set_finished = [](bool finished) {
        send_event({static_cast<std::byte>(ChildEvent::kFinished), static_cast<std::byte>(finished)}, 0);
      };
    }
    return job;
  }

  void answer(const CallPacket& packet) {
    results_.clear();
    ByteWriter out(results_);
    ByteReader in(Bytes(area_.arguments()).first(packet.bytes));
    plugin::OutcomeSlot outcome(no_secrets());
    std::int32_t status = call(packet, in, out, outcome);
    if (results_.size() > kAreaBytes - kAnswerEndBytesMax) {
      results_.clear();
      status = kUnreadable;
    }
    out.put(static_cast<std::uint8_t>(outcome.outcome() ? 1 : 0));
    if (outcome.outcome()) put_outcome(out, *outcome.outcome());
    put_metrics(out);
    std::memcpy(area_.results().data(), results_.data(), results_.size());
    const auto sent = encode(AnswerPacket{packet.kind, status, results_.size()});
    (void)::send(kCallsFd, sent.data(), sent.size(), MSG_NOSIGNAL);
  }

  std::int32_t call(const CallPacket& packet, ByteReader& in, ByteWriter& out, plugin::OutcomeSlot& outcome) {
    const std::size_t before = results_.size();
    const auto kind = static_cast<CallKind>(packet.kind);
    const sluice_call call{.struct_size = sizeof(sluice_call), .attempt = packet.attempt, .deadline_ns = packet.deadline_ns};
    try {
      if (kind == CallKind::kCreate) return create(in, outcome);
      if (!served_) return kUnreadable;
      if (kind == CallKind::kOpen && host_) host_->conditions().clear();
      if (kind == CallKind::kOpen && host_) host_->tables().clear();
      return served_->call(kind, call, in, out, outcome);
    } catch (const std::exception& thrown) {
      outcome.outcome() = plugin::contract_violation(fmt::format("{} threw an exception: {}", name_of(kind), thrown.what()));
    } catch (...) {
      outcome.outcome() = plugin::contract_violation(fmt::format("{} threw something that is not a std::exception", name_of(kind)));
    }
    outcome.outcome()->code = plugin::kThrewCode;
    // Half of a list cannot be read; the daemon ends this process for it, with the reason in its text.
    results_.resize(before);
    fmt::print(stderr, "{}\n", outcome.outcome()->text);
    return SLUICE_FAILED;
  }

  std::int32_t create(ByteReader& in, plugin::OutcomeSlot& outcome) {
    std::uint8_t is_sink = 0;
    std::uint32_t index = 0;
    sluice_text key{};
    std::int32_t level = 0;
    ServedLimits limits;
    if (!get(in, is_sink) || !get(in, index) || !get(in, key) || !get(in, level) || !get(in, limits.record_bytes_max) ||
        !get(in, limits.state_bytes_max)) {
      return kUnreadable;
    }
    const std::uint8_t offers = in.get<std::uint8_t>().value_or(0);
    auto opened = plugin::open_plugin(file_, file_.filename().string());
    if (!opened) {
      outcome.outcome() = plugin::Outcome{};
      outcome.outcome()->code = opened.error().code();
      outcome.outcome()->text = opened.error().message();
      outcome.outcome()->hint = opened.error().explanation();
      return SLUICE_FAILED;
    }
    host_.emplace(plugin::HostTable::Options{.connector_key = std::string(key.ptr, key.len),
                                             .secrets = {},
                                             .services = std::make_shared<EventServices>(level, is_sink != 0),
                                             .job = job_services(offers)});
    host_->conditions().observe(&send_condition);
    host_->tables().observe(&send_table);
    const sluice_connector_factory& factory = *opened->factory;
    auto served = is_sink != 0 ? serve_sink(factory, index, host_->table(), (offers & kOffersBlocks) != 0, outcome)
                               : serve_source(factory, index, *host_, limits, outcome);
    const std::lock_guard lock(mutex_);
    served_ = std::move(served);
    return served_ ? SLUICE_OK : SLUICE_FAILED;
  }

  // Those whose values have changed.
  void put_metrics(ByteWriter& out) {
    const std::size_t at = results_.size();
    out.put(std::uint32_t{0});
    if (!host_) return;
    std::uint32_t count = 0;
    const auto samples = host_->samples();
    told_.resize(samples.size());
    for (std::size_t i = 0; i < samples.size(); ++i) {
      if (told_[i] == samples[i].value) continue;
      told_[i] = samples[i].value;
      out.put(samples[i].kind);
      out.put_sized(samples[i].name);
      out.put(samples[i].value);
      ++count;
    }
    store_le(results_.data() + at, count);
  }

  std::filesystem::path file_;
  SharedArea area_;
  ByteVector results_;
  HostRequests requests_;
  std::atomic<Cancel> cancel_{Cancel::kWaiting};
  std::optional<plugin::HostTable> host_;
  std::vector<std::optional<std::uint64_t>> told_;
  std::mutex mutex_;  // of served_ being there: a cancel comes on a thread of its own
  std::unique_ptr<Served> served_;
};

[[noreturn]] void out_of_memory() {
  constexpr std::string_view kText = "the plugin exceeded process.memory_max\n";
  (void)!::write(STDERR_FILENO, kText.data(), kText.size());
  std::_Exit(kOutOfMemoryExit);
}

}  // namespace

int serve(const std::filesystem::path& file, std::uint64_t memory_bytes_max) {
  (void)::setpriority(PRIO_PROCESS, 0, kNice);
  survive_stop_signals();
  // Writable memory, not addresses: some runtimes reserve terabytes of those. Sanitizers map their shadow writable.
  if (std::string_view(SLUICE_ABI_SANITIZER_TAG).empty()) {
    const rlimit wanted{memory_bytes_max, memory_bytes_max};
    ::setrlimit(RLIMIT_DATA, &wanted);
    std::set_new_handler(&out_of_memory);
  }
  // What the plugin starts is not to keep them open.
  for (const int fd : {kCallsFd, kEventsFd, kAreaFd}) (void)::fcntl(fd, F_SETFD, FD_CLOEXEC);
  auto area = SharedArea::attach(plugin::Fd(kAreaFd));
  if (!area) {
    fmt::print(stderr, "{}\n", area.error().to_string());
    return EXIT_FAILURE;
  }
  return Server(file, *std::move(area)).run();
}

}  // namespace sluice::isolation
