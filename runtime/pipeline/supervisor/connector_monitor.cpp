// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/connector_monitor.hpp"

#include <pthread.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "runtime/pipeline/health/certificate_expiry.hpp"
#include "runtime/pipeline/health/resource_findings.hpp"
#include "runtime/pipeline/supervisor/stall_limit.hpp"

namespace sluice::pipeline {
namespace {

// The intervals between resource checks, in turns of the monitor. A detached check costs a connection, and often a process.
constexpr int kTurnsBeforeFirstCheck = 2;
constexpr int kTurnsPerCheck = 4;
constexpr int kTurnsPerDetachedCheckWhileRunning = 60;
constexpr std::chrono::seconds kResourceCheckTimeout{15};

}  // namespace

// Only the monitor's thread uses the members after `findings`.
struct ConnectorMonitor::Subject {
  Subject(const Crew& of, const Supervisor::Options& options)
      : crew(of), findings(of.config().key), check_at(options.clock->monotonic() + (kTurnsBeforeFirstCheck * options.monitor_every)) {}

  [[nodiscard]] bool has_check() const { return check_at != Instant::max(); }

  const Crew crew;
  ResourceFindings findings;
  std::optional<StallLimit> stall_limit;
  // Read once, like the connector does: a renewed file is of no use until the connector starts again.
  std::optional<std::vector<CertificateLife>> certificates;
  std::optional<plugin::ActionDescriptor> action;
  State state = State::kStarting;
  Instant check_at;
  bool is_new = true;
};

ConnectorMonitor::ConnectorMonitor(Supervisor& supervisor, const Supervisor::Options& options)
    : supervisor_(supervisor), options_(options) {
  if (!options.is_one_off) thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

ConnectorMonitor::~ConnectorMonitor() = default;

void ConnectorMonitor::add(const Crew& crew, bool is_in_process) {
  const auto subject = std::make_shared<Subject>(crew, options_);
  if (is_in_process) subject->stall_limit.emplace(crew.config(), options_.silent_call_max);
  const std::lock_guard lock(mutex_);
  subjects_.insert_or_assign(crew.config().key, subject);
  has_new_subject_ = true;
  added_.notify_one();
}

void ConnectorMonitor::remove(const std::string& key) {
  const std::lock_guard lock(mutex_);
  subjects_.erase(key);
}

void ConnectorMonitor::amend(ConnectorStatus& status) const {
  const std::lock_guard lock(mutex_);
  if (const auto found = subjects_.find(status.key); found != subjects_.end()) found->second->findings.add_to(status);
}

void ConnectorMonitor::stop() {
  thread_.request_stop();
  if (thread_.joinable()) thread_.join();
}

void ConnectorMonitor::run(const std::stop_token& stop) {
  pthread_setname_np(pthread_self(), "sluice-monitor");
  while (!stop.stop_requested()) {
    std::vector<std::weak_ptr<Subject>> subjects;
    {
      std::unique_lock lock(mutex_);
      added_.wait_for(lock, stop, options_.monitor_every, [this] { return has_new_subject_; });
      has_new_subject_ = false;
      std::multimap<Instant, std::weak_ptr<Subject>> by_check;
      for (const auto& [key, subject] : subjects_) by_check.emplace(subject->check_at, subject);
      for (const auto& [check_at, subject] : by_check) subjects.push_back(subject);
    }
    for (const std::weak_ptr<Subject>& each : subjects) {
      if (const auto subject = each.lock(); subject && !stop.stop_requested()) look_at(*subject);
    }
    // Checks that wait for a server must not starve the other work. Those left over come first in the next turn.
    const Instant until = options_.clock->monotonic() + options_.monitor_every;
    for (const std::weak_ptr<Subject>& each : subjects) {
      const Instant now = options_.clock->monotonic();
      if (now >= until || stop.stop_requested()) break;
      if (const auto subject = each.lock(); subject && now >= subject->check_at) check_resources(*subject, stop);
    }
  }
}

void ConnectorMonitor::look_at(Subject& subject) const {
  const Instant now = options_.clock->monotonic();
  const TimestampUs wall = options_.clock->wall();
  if (subject.stall_limit) subject.stall_limit->enforce(subject.crew, now);

  if (!subject.certificates) {
    subject.certificates = read_certificate_lives(subject.crew.config());
    // The catalog still has the plugin's description. Later, it might have to run a file that has been replaced since.
    if (!options_.load) find_check(subject);
  }
  std::vector<plugin::Condition> expiring;
  for (const CertificateLife& life : *subject.certificates) {
    if (auto condition = expiry_condition(life, wall)) expiring.push_back(*std::move(condition));
  }
  subject.findings.set_certificates(std::move(expiring), wall);

  if (!subject.has_check()) return;
  const State before = std::exchange(subject.state, subject.crew.first().snapshot().state);
  if ((before == State::kRunning) == (subject.state == State::kRunning)) return;
  subject.findings.note_state_change();
  if (before == State::kRunning) subject.check_at = std::min(subject.check_at, now + options_.monitor_every);
}

void ConnectorMonitor::find_check(Subject& subject) const {
  const auto found = supervisor_.find_action(subject.crew.config().key, kCheckResourcesAction);
  if (found ? found->changes_data : found.error().is(Errc::kNoSuchAction)) {
    subject.check_at = Instant::max();
  } else if (found) {
    subject.action = *found;
  }
}

void ConnectorMonitor::check_resources(Subject& subject, const std::stop_token& stop) const {
  const config::ConnectorConfig& config = subject.crew.config();
  const bool is_running = subject.state == State::kRunning;
  // In any other state, the connector shows its own error.
  const bool is_untroubled = is_running || subject.state == State::kPaused;
  const auto schedule = [&](bool may_wait) {
    subject.check_at =
        options_.clock->monotonic() + ((may_wait ? kTurnsPerDetachedCheckWhileRunning : kTurnsPerCheck) * options_.monitor_every);
  };
  if (!subject.action) find_check(subject);
  if (!subject.has_check()) return;
  if (!subject.action) return schedule(/*may_wait=*/true);
  // A connector that has just started has checked its server.
  if (std::exchange(subject.is_new, false) && subject.action->is_detached && is_running) return schedule(/*may_wait=*/true);
  // A worker that is stuck in a call would not take the action.
  if (!subject.action->is_detached && subject.crew.first().call_silent_since() && !is_untroubled) return schedule(/*may_wait=*/false);

  const ActionResult result = supervisor_.act(config.key, *subject.action, "{}", {.timeout = kResourceCheckTimeout, .stop = stop});
  std::string failure;
  if (!result) {
    // An instance may be closed or busy.
    if (subject.action->is_detached) failure = result.error().message();
  } else if (!*result) {
    failure = result->error().text;
  } else if (auto report = parse_resource_report(**result, config.secrets)) {
    subject.findings.set_report(*std::move(report), is_running, options_.clock->wall());
  } else {
    failure = report.error().message();
  }
  if (!failure.empty() && is_untroubled && !stop.stop_requested()) subject.findings.set_failure(failure, options_.clock->wall());
  schedule(subject.action->is_detached && is_running && !subject.findings.needs_recheck());
}

}  // namespace sluice::pipeline
