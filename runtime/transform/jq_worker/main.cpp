// SPDX-License-Identifier: Apache-2.0
// sluice-jq --serve: runs one jq program for the daemon, over a socket on standard input. See runtime/transform/jq/protocol.hpp.
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <new>

#include "codec/value/json.hpp"
#include "runtime/base/text.hpp"
#include "runtime/transform/jq/protocol.hpp"
#include "runtime/transform/jq_worker/interpreter.hpp"
#include "runtime/transform/jq_worker/library_check.hpp"
#include "runtime/transform/options.hpp"

namespace sluice::jq_worker {
namespace {

constexpr std::int64_t kTickMs = 10;
constexpr std::int64_t kOverheadBudgetMs = 10'000;  // for compiling, and for reading and writing a message
constexpr std::size_t kErrorBytesMax = 500;

// A periodic timer charges CPU time to this budget, so starting a record needs no system call.
std::atomic<std::int64_t> cpu_budget_ms = kOverheadBudgetMs;

void charge_tick(int /*signal*/) {
  if (cpu_budget_ms.fetch_sub(kTickMs) <= 0) std::_Exit(transform::kJqExitTimeout);
}

bool start_cpu_timer() {
  struct sigaction action{};
  action.sa_handler = charge_tick;
  action.sa_flags = SA_RESTART;
  sigemptyset(&action.sa_mask);
  const itimerval timer{{0, kTickMs * 1000}, {0, kTickMs * 1000}};
  return sigaction(SIGPROF, &action, nullptr) == 0 && sigprocmask(SIG_SETMASK, &action.sa_mask, nullptr) == 0 &&
         setitimer(ITIMER_PROF, &timer, nullptr) == 0;
}

// glibc opens every file with openat. A descriptor limit of zero has the same effect and is the fallback, but sanitizers need pipes.
bool deny_opening_files() {
  std::array<sock_filter, 4> rules{{
      {BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
      {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, SYS_openat},
      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | EACCES},
      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW},
  }};
  const sock_fprog filter{static_cast<unsigned short>(rules.size()), rules.data()};
  return prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 && prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0 &&
         !std::ifstream("/dev/null");
}

// Afterwards the process cannot open a file, dump core, or map more than `memory_bytes` of new memory.
bool confine(std::int64_t memory_bytes) {
  std::ofstream("/proc/self/oom_score_adj") << 1000;  // under memory pressure, the kernel kills this process before the daemon
  std::int64_t mapped_pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages;
  std::set_new_handler([] { std::_Exit(transform::kJqExitMemory); });
  const auto lower = [](auto resource, std::int64_t value) {
    rlimit limit{};
    if (getrlimit(resource, &limit) != 0) return false;
    limit.rlim_cur = limit.rlim_max = std::min(limit.rlim_max, static_cast<rlim_t>(value));
    return setrlimit(resource, &limit) == 0;
  };
  return lower(RLIMIT_AS, mapped_pages * getpagesize() + memory_bytes) && (deny_opening_files() || lower(RLIMIT_NOFILE, 0)) &&
         prctl(PR_SET_DUMPABLE, 0) == 0;
}

bool receive_message(std::string& message) {
  std::array<char, 64U << 10> buffer;
  message.clear();
  while (!message.ends_with('\0')) {
    const ssize_t count = read(STDIN_FILENO, buffer.data(), buffer.size());
    if (count <= 0) return false;
    message.append(buffer.data(), static_cast<std::size_t>(count));
  }
  message.pop_back();
  return true;
}

bool send_message(const std::string& message) {
  for (std::string_view unsent(message.c_str(), message.size() + 1); !unsent.empty();) {
    const ssize_t count = write(STDIN_FILENO, unsent.data(), unsent.size());
    if (count <= 0) return false;
    unsent.remove_prefix(static_cast<std::size_t>(count));
  }
  return true;
}

void serve_records(Interpreter& interpreter, std::int64_t timeout_ms) {
  std::string request;
  std::string reply;  // the first, empty reply confirms that the program compiled
  while (send_message(reply) && receive_message(request)) {
    reply.clear();
    for (std::string_view rest = request; !rest.empty() && reply.size() < transform::kWorkerMessageBytes;) {
      cpu_budget_ms = timeout_ms;
      const std::size_t start = reply.size();
      if (const auto ran = interpreter.run(rest, reply); !ran) {
        reply.resize(start);
        reply += transform::kWorkerErrorMark + clean_text(ran.error().message(), kErrorBytesMax) + '\n';
      }
      reply += '\n';
    }
    cpu_budget_ms = kOverheadBudgetMs;
  }
}

Result<void> serve() {
  // A terminal or systemd signals the whole group, but the daemon needs this process while it drains. The end of the socket stops it.
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) std::signal(number, SIG_IGN);
  std::string request;
  if (!receive_message(request)) return {};
  transform::Arena arena;
  SLUICE_TRY(const auto table, transform::parse_json(request, arena));
  using transform::required_key, transform::KeyKind;
  static const transform::Keys kKeys{required_key("program"), required_key("metadata", KeyKind::kBool),
                                     required_key("timeout_ms", KeyKind::kInteger), required_key("memory_bytes", KeyKind::kInteger)};
  transform::Options settings(table, "");
  settings.declare(kKeys);
  if (!confine(settings.integer("memory_bytes")) || !start_cpu_timer()) {
    return fail(errno_error(errno, "cannot set the limits of the jq process"));
  }
  SLUICE_CHECK(check_library());
  Interpreter interpreter;
  SLUICE_CHECK(interpreter.compile(settings.text("program"), settings.flag("metadata")));
  serve_records(interpreter, settings.integer("timeout_ms"));
  return {};
}

}  // namespace
}  // namespace sluice::jq_worker

int main(int argc, char** argv) {
  namespace worker = sluice::jq_worker;
  if (argc != 2 || std::string_view(argv[1]) != "--serve") {
    std::fputs("sluice-jq runs jq transforms for the sluice daemon. To try a program, use `sluice preview`.\n", stderr);
    return 2;
  }
  const auto served = worker::serve();
  if (!served) worker::send_message(sluice::clean_text(served.error().message(), worker::kErrorBytesMax));
  std::_Exit(served ? 0 : 1);
}
