// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/drain_watch.hpp"

#include <algorithm>
#include <csignal>

#include <unistd.h>

#include <fmt/format.h>

#include "runtime/app/daemon/fresh_start.hpp"
#include "runtime/app/daemon/job_observer.hpp"
#include "runtime/app/daemon/job_summary.hpp"
#include "runtime/app/daemon/services.hpp"
#include "runtime/app/ends/mismatch_watch.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/pipeline/health/health.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace {

// The interval grows with the job's age, so that a short job ends promptly and a long one is cheap to watch.
constexpr std::chrono::milliseconds kDrainCheckIntervalMin{10};
constexpr std::chrono::milliseconds kDrainCheckIntervalMax{200};
constexpr int kDrainChecksPerAge = 100;
constexpr std::chrono::seconds kDrainReminderInterval{60};
// How long a connector that reports an error may move nothing before the job fails, unless the idle time is longer.
constexpr double kDrainRepairSeconds = 7;

// Asks the log, because a sink's status lacks the topics that it has not discovered yet.
Result<bool> has_committed_everything(const store::Store& store, const config::ConnectorConfig& sink) {
  SLUICE_TRY(const auto names, pipeline::sink_topics(store.topics, sink));
  for (const client::TopicName& name : names) {
    SLUICE_TRY(const auto topic, store.topics.describe_topic(name));
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (partition.refused) return fail(*partition.refused);
      SLUICE_TRY(const auto position, store.offsets.position(partition.ref, sink.key));
      if (!position || position->committed_next < partition.next_offset) return false;
    }
  }
  return true;
}

bool shows_condition(const pipeline::ConnectorStatus& status, std::string_view code) {
  return std::ranges::count(status.conditions, code, &plugin::Condition::code) > 0;
}

// An error condition or a held table needs a person. An outage, a slow call and a failed run are retried instead.
bool needs_repair(const pipeline::ConnectorStatus& status) {
  if (status.state != pipeline::State::kRunning && status.state != pipeline::State::kStalled) return false;
  if (shows_condition(status, "source.run_pending")) return false;
  if (std::ranges::any_of(status.tables, &plugin::TableStatus::is_held)) {
    // A source can be silent for long while it prepares the snapshot of another table.
    const auto is_unread = [](const plugin::TableStatus& table) { return !table.is_held() && !table.is_streaming(); };
    return status.type == config::ConnectorType::kSink || std::ranges::none_of(status.tables, is_unread);
  }
  // A lasting condition describes the past. It fails the job, but does not keep other records from moving.
  return std::ranges::any_of(status.conditions, [](const plugin::Condition& condition) {
    return condition.severity == plugin::Severity::kError && !condition.is_lasting;
  });
}

std::string describe_wait(const pipeline::ConnectorStatus& status) {
  std::string reason = pipeline::health_of(status).text;
  if (reason.empty() && !status.conditions.empty()) reason = status.conditions.front().text;
  return reason.empty() ? status.key : fmt::format("{} ({})", status.key, reason);
}

std::string format_job_counts(const std::vector<pipeline::ConnectorStatus>& statuses) {
  std::uint64_t read = 0;
  std::uint64_t delivered = 0;
  std::uint64_t dead_letters = 0;
  for (const pipeline::ConnectorStatus& status : statuses) {
    if (!status.enabled) continue;
    if (status.source) {
      read += status.source->in;
      dead_letters += status.source->accounting.dead_lettered;
    }
    for (const pipeline::PartitionStatus& partition : status.partitions) {
      delivered += partition.accounting.delivered;
      dead_letters += partition.accounting.dead_lettered;
    }
  }
  return fmt::format("{} read, {} delivered, {} dead letters", read, delivered, dead_letters);
}

}  // namespace

bool DrainWatch::prepare(const pipeline::DesiredState& desired) {
  if (skipped_before_) return true;
  if (ended_) return false;
  const auto fresh = options_.fresh ? discard_job_data(store_, desired) : Result<void>();
  if (!fresh) {
    logging::Logger().error("cannot start afresh: {}", fresh.error().to_string());
    end(/*succeeded=*/false);
    return false;
  }
  skipped_before_ = count_skipped_records(store_, desired);
  return true;
}

void DrainWatch::watch(const pipeline::DesiredState& desired) {
  const std::lock_guard lock(mutex_);
  desired_ = std::make_shared<const pipeline::DesiredState>(desired);
  if (!stopped_ && !thread_.joinable()) thread_ = std::thread([this] { options_.until_drained ? run() : run_without_end(); });
}

void DrainWatch::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
  }
  stopping_.notify_all();
  if (thread_.joinable()) thread_.join();
}

std::shared_ptr<const pipeline::DesiredState> DrainWatch::desired() {
  const std::lock_guard lock(mutex_);
  return desired_;
}

bool DrainWatch::wait_for_next_check(std::chrono::nanoseconds job_age) {
  const auto interval = std::clamp<std::chrono::nanoseconds>(job_age / kDrainChecksPerAge, kDrainCheckIntervalMin, kDrainCheckIntervalMax);
  std::unique_lock lock(mutex_);
  return !stopping_.wait_for(lock, interval, [this] { return stopped_; });
}

bool DrainWatch::has_more_input(const pipeline::ConnectorStatus& source) const {
  if (source.input == pipeline::Input::kPending || shows_condition(source, "source.run_pending")) return true;
  if (shows_condition(source, pipeline::kSinkBehindCode)) return true;
  // A source that works in runs may start the next one before it has been idle.
  if (shows_condition(source, "source.run_finished")) return false;
  if (source.input == pipeline::Input::kFinished && !options_.idle_seconds_given) return false;
  return source.idle_for < std::chrono::duration<double>(options_.idle_seconds);
}

bool DrainWatch::has_uncommitted_records(const pipeline::ConnectorStatus& sink, const pipeline::DesiredState& desired) const {
  if (std::ranges::any_of(sink.partitions, [](const auto& partition) { return partition.lag_records > 0; })) return true;
  const auto found = std::ranges::find_if(desired.connectors, [&](const auto& connector) { return connector.config.key == sink.key; });
  return found != desired.connectors.end() && !has_committed_everything(store_, found->config).value_or(false);
}

DrainWatch::Progress DrainWatch::measure() {
  Progress progress{.statuses = supervisor_.list()};
  progress.counts = format_job_counts(progress.statuses);
  const auto note_work = [&](const pipeline::ConnectorStatus& status) {
    if (needs_repair(status)) {
      progress.is_blocked = true;
    } else {
      progress.waiting_for = describe_wait(status);
    }
  };
  for (const pipeline::ConnectorStatus& status : progress.statuses) {
    progress.has_failed = progress.has_failed || has_failed_for_good(status);
    if (!status.enabled || status.type != config::ConnectorType::kSource) continue;
    if (status.state != pipeline::State::kRunning || has_more_input(status)) note_work(status);
  }
  progress.has_input = !progress.waiting_for.empty();
  const auto connectors = desired();
  for (const pipeline::ConnectorStatus& status : progress.statuses) {
    if (!status.enabled || status.type != config::ConnectorType::kSink) continue;
    // A copy waits for the retry of a held table, whose cause may be gone, such as a foreign key of a table that was copied later.
    const bool may_retry = options_.observer != nullptr && std::ranges::any_of(status.tables, &plugin::TableStatus::is_held);
    if (status.state != pipeline::State::kRunning || may_retry ||
        (progress.waiting_for.empty() && has_uncommitted_records(status, *connectors)))
      note_work(status);
  }
  if (progress.waiting_for.empty()) progress.waiting_for = services_.check();
  if (progress.is_complete()) mismatches_.check();  // the next measurement shows the result
  return progress;
}

void DrainWatch::run() {
  using Steady = std::chrono::steady_clock;
  const bool terminal = options_.observer == nullptr && isatty(STDERR_FILENO) != 0;
  const std::chrono::duration<double> patience(std::max(options_.idle_seconds, kDrainRepairSeconds));
  const Steady::time_point began = Steady::now();
  Steady::time_point active_at = began;  // the counts changed, or a connector could still move records
  Steady::time_point remind_at = began + kDrainReminderInterval;
  Progress previous;
  while (wait_for_next_check(previous.is_complete() ? Steady::duration() : Steady::now() - began)) {
    Progress progress = measure();
    input_has_ended_ = !progress.has_input;
    const Steady::time_point now = Steady::now();
    const bool has_moved = progress.counts != previous.counts;
    if (has_moved || !progress.waiting_for.empty()) active_at = now;
    if (has_moved) remind_at = now + kDrainReminderInterval;
    // Two checks must agree, because the first may have read a connector's conditions before its last commit.
    const bool is_complete = progress.is_complete() && previous.is_complete() && !has_moved;
    const bool is_stuck = progress.is_blocked && now - active_at >= patience;
    if (terminal) fmt::print(stderr, "\x1b[K");
    const bool gives_up = options_.observer != nullptr && !options_.observer->observe(progress.statuses);
    if (is_complete || is_stuck || gives_up || progress.has_failed) return conclude(progress);
    if (now >= remind_at && !progress.waiting_for.empty()) {
      logging::Logger().info("still waiting for {}", progress.waiting_for);
      remind_at = now + kDrainReminderInterval;
    }
    if (terminal && !progress.waiting_for.empty())
      fmt::print(stderr, "{:.78}\r", printable(progress.counts + "; waiting for " + progress.waiting_for));
    previous = std::move(progress);
  }
}

void DrainWatch::run_without_end() {
  // The last check follows the stop, so that the observer ends with the current state.
  for (bool goes_on = true; goes_on;) {
    goes_on = wait_for_next_check(kDrainReminderInterval);
    const Progress progress{.statuses = supervisor_.list()};
    if (!options_.observer->observe(progress.statuses) || std::ranges::any_of(progress.statuses, has_failed_for_good)) {
      if (goes_on) conclude(progress);
      return;
    }
  }
}

void DrainWatch::conclude(const Progress& progress) {
  const auto state = desired();
  const std::uint64_t skipped = count_skipped_records(store_, *state);
  const EndedJob job{.statuses = progress.statuses,
                     .counts = progress.counts,
                     .skipped = skipped - std::min(skipped, skipped_before_.value_or(0)),
                     .is_strict = options_.strict,
                     .connectors = state->connectors};
  end(options_.observer != nullptr ? options_.observer->conclude(job) : log_job_summary(store_, job));
}

void DrainWatch::end(bool succeeded) {
  succeeded_ = succeeded;
  ended_ = true;
  kill(getpid(), SIGTERM);
}

}  // namespace sluice::app
