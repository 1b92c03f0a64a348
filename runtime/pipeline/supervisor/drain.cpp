// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/drain.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::milliseconds kAbandonRetryInterval{20};
constexpr std::chrono::seconds kHostGrace{2};  // for a thread that is outside the plugin when the deadline passes

using Runners = std::vector<std::shared_ptr<Runner>>;

void wait_for_runners(const Runners& runners, Instant until) {
  for (const auto& runner : runners) (void)runner->wait_finished(until);
}

void stop_runners(const Runners& runners, Instant cancel_at, Instant deadline) {
  for (const auto& runner : runners) runner->request_stop(deadline);
  wait_for_runners(runners, cancel_at);
  for (const auto& runner : runners) runner->cancel();
  wait_for_runners(runners, deadline);
}

}  // namespace

std::set<std::string> drain(const std::vector<Crew>& crews, std::chrono::milliseconds timeout, const Clock& clock) {
  Runners sources;
  Runners sinks;
  Runners all;
  for (const Crew& crew : crews) {
    Runners& kind = crew.config().type == config::ConnectorType::kSource ? sources : sinks;
    kind.insert(kind.end(), crew.runners().begin(), crew.runners().end());
    all.insert(all.end(), crew.runners().begin(), crew.runners().end());
  }
  const Instant began = clock.monotonic();
  const auto at_percent = [&](int percent) { return began + timeout * percent / 100; };
  // Sources go first, so that the records they emitted are in the log before the sinks stop.
  stop_runners(sources, at_percent(32), at_percent(40));
  stop_runners(sinks, at_percent(80), at_percent(90));
  wait_for_runners(all, at_percent(100));

  std::set<std::string> stuck;
  for (const auto& runner : all) {
    const auto finished = [&] { return runner->wait_finished(clock.monotonic()); };
    while (!finished() && !runner->abandoned() && !runner->abandon() && clock.monotonic() < at_percent(100) + kHostGrace) {
      (void)runner->wait_finished(clock.monotonic() + kAbandonRetryInterval);
    }
    if (finished()) {
      runner->join();
    } else {
      stuck.insert(runner->config().key);
    }
  }
  return stuck;
}

}  // namespace sluice::pipeline
