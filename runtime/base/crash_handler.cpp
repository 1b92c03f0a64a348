// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/crash_handler.hpp"

#include <pthread.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <ctime>
#include <mutex>
#include <string_view>
#include <utility>

#include "core/base/assert.hpp"
#include "runtime/base/signal_safe_line.hpp"
#include "runtime/base/stack_trace.hpp"

namespace sluice::crash {
namespace {

struct Deadly {
  int signal;
  std::string_view name;
};
constexpr std::array kDeadly{Deadly{SIGSEGV, "SIGSEGV"}, Deadly{SIGBUS, "SIGBUS"}, Deadly{SIGILL, "SIGILL"}, Deadly{SIGFPE, "SIGFPE"},
                             Deadly{SIGABRT, "SIGABRT"}};
constexpr std::size_t kHandlerStackBytes = 64 * 1024;

constexpr unsigned kReportSecondsMax = 10;

constexpr std::size_t kThreadNameMax = 15;  // of the kernel

// Whoever ever had a Blame. Never removed: a thread that a plugin forgot may crash after its connector has ended.
struct Suspect {
  std::string connector;
  Suspect* next;
};

// All that the handler reads. It may neither allocate nor lock.
constinit std::atomic<Suspect*> suspects{nullptr};
constinit thread_local const Suspect* blamed = nullptr;
constinit std::atomic<int> journal_file{-1};
constinit std::atomic<bool> reported{false};
constinit std::atomic<Mend> mend{nullptr};
constinit std::array<struct sigaction, kDeadly.size()> before{};

const Suspect* suspect_of(const std::string& connector) {
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  for (const Suspect* known = suspects; known != nullptr; known = known->next) {
    if (known->connector == connector) return known;
  }
  suspects = new Suspect{connector, suspects};
  return suspects;
}

// Who made this thread, by the name that it has from there. Null: nobody, or it could be two.
const Suspect* maker() {
  std::array<char, kThreadNameMax + 1> bytes{};
  if (::prctl(PR_GET_NAME, bytes.data()) != 0) return nullptr;
  const std::string_view name(bytes.data());
  // What the daemon makes of its own and does not name is called like its program.
  if (name == std::string_view(::program_invocation_short_name).substr(0, kThreadNameMax)) return nullptr;
  const Suspect* found = nullptr;
  for (const Suspect* suspect = suspects; suspect != nullptr; suspect = suspect->next) {
    if (std::string_view(suspect->connector).substr(0, kThreadNameMax) != name) continue;
    if (found != nullptr) return nullptr;
    found = suspect;
  }
  return found;
}

void record(int file, const std::string& connector, std::string_view signal, std::string_view call) {
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  Line line;
  line.add(std::int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000);
  line.add(" ");
  line.add(connector);
  line.add(" ");
  line.add(signal);
  line.add(" ");
  line.add(call);
  line.add("\n");
  line.append_to(file);
}

void report(const Suspect* guilty, std::string_view signal, std::string_view call, const void* handler_return) {
  // A blocked standard error or a held loader lock must not keep a crashed process alive.
  ::alarm(kReportSecondsMax);
  if (guilty != nullptr) {
    Line line;
    line.add("fatal: connector ");
    line.add(guilty->connector);
    line.add(" crashed with ");
    line.add(signal);
    if (call == kThreadOfPlugin) {
      line.add(" in a thread of its plugin");
    } else if (call == "-") {
      line.add(" outside of a call into its plugin");
    } else {
      line.add(" in `");
      line.add(call);
      line.add("`");
    }
    line.add("; with isolation = \"process\" the daemon would keep running\n");
    line.append_to(STDERR_FILENO);
  }
  print_stack_trace(signal, handler_return);
  ::alarm(0);
}

// Returns the stack, or null if the thread already has one.
std::unique_ptr<std::byte[]> make_handler_stack() {
  stack_t current{};
  if (::sigaltstack(nullptr, &current) != 0 || (current.ss_flags & SS_DISABLE) == 0) return nullptr;
  auto bytes = std::make_unique_for_overwrite<std::byte[]>(kHandlerStackBytes);
  const stack_t mine{.ss_sp = bytes.get(), .ss_flags = 0, .ss_size = kHandlerStackBytes};
  ::sigaltstack(&mine, nullptr);
  return bytes;
}

void on_crash(int signal, siginfo_t* info, void* /*context*/) {
  const int saved_errno = errno;
  const Mend mends = mend.load();
  if (signal == SIGSEGV && info->si_code > 0 && mends != nullptr && mends(info->si_addr)) {
    errno = saved_errno;
    return;
  }
  const auto* const deadly = std::find_if(kDeadly.begin(), kDeadly.end(), [signal](const Deadly& one) { return one.signal == signal; });
  const bool is_sent = info->si_code == SI_USER && info->si_pid != ::getpid();
  const Suspect* const guilty = blamed != nullptr ? blamed : maker();
  const std::string_view call = blamed == nullptr ? kThreadOfPlugin : running_call == nullptr ? "-" : running_call;
  if (guilty != nullptr && !is_sent) {
    // Who crashes second does so because of the first, or adds nothing.
    const int file = journal_file.exchange(-1);
    if (file >= 0) record(file, guilty->connector, deadly->name, call);
  }
  if (!is_sent && !reported.exchange(true)) report(guilty, deadly->name, call, __builtin_return_address(0));
  ::sigaction(signal, &before[static_cast<std::size_t>(deadly - kDeadly.begin())], nullptr);
  // A fault comes again at once, where it was, and finds what was there before us; one that was raised has to be raised again.
  if (info->si_code <= 0) ::raise(signal);
  errno = saved_errno;
}

void install() {
  static std::once_flag installed;
  std::call_once(installed, [] {
    prepare_stack_traces();
    struct sigaction action{};
    action.sa_sigaction = on_crash;
    action.sa_flags = SA_SIGINFO | SA_ONSTACK;
    sigemptyset(&action.sa_mask);
    for (std::size_t i = 0; i < kDeadly.size(); ++i) {
      const int done = ::sigaction(kDeadly[i].signal, &action, &before[i]);
      SLUICE_ASSERT(done == 0, "no handler for {}: errno {}", kDeadly[i].name, errno);
    }
  });
}

}  // namespace

Blame::Blame(const std::string& connector) {
  SLUICE_ASSERT(blamed == nullptr, "this thread works for {} already", blamed->connector);
  ::pthread_setname_np(::pthread_self(), connector.substr(0, kThreadNameMax).c_str());
  handler_stack_ = make_handler_stack();
  blamed = suspect_of(connector);
}

Blame::~Blame() {
  blamed = nullptr;
  if (!handler_stack_) return;
  const stack_t none{.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
  ::sigaltstack(&none, nullptr);
}

void record_crashes(int journal) {
  journal_file = journal;
  install();
}

void trace_crashes() {
  [[maybe_unused]] static const auto stack = make_handler_stack();
  install();
}

void mend_faults(Mend with) {
  mend = with;
  install();
}

}  // namespace sluice::crash
