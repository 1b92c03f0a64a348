// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/jq/jq_process.hpp"

#include <fmt/format.h>
#include <sys/wait.h>

#include <chrono>

#include "codec/value/json.hpp"
#include "runtime/transform/jq/protocol.hpp"

namespace sluice::transform {

// The timeout counts CPU time, so a process that is seldom scheduled takes much longer.
JqProcess::JqProcess(JqSettings settings)
    : WorkerProcess({.language = "jq",
                     .words = {settings.worker, "--serve"},
                     .sealed = true,
                     .patience = std::chrono::minutes(1) + 20 * settings.timeout}),
      settings_(std::move(settings)) {}

Result<std::string_view> JqProcess::load() {
  std::string program;
  SLUICE_CHECK(write_json(Value::string(settings_.program), program));
  return exchange(fmt::format(R"({{"program":{},"metadata":{},"timeout_ms":{},"memory_bytes":{}}})", program, settings_.metadata,
                              settings_.timeout.count(), settings_.memory.bytes));
}

Error JqProcess::explain_exit(int status) const {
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
