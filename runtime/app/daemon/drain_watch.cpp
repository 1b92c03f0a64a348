// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/drain_watch.hpp"

#include <algorithm>
#include <csignal>

#include <unistd.h>

#include <fmt/format.h>

#include "runtime/base/logging.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::milliseconds kDrainCheckInterval{200};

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

// A source that works in runs says whether it is finished. Its silence during a run proves nothing.
bool has_more_input(const pipeline::ConnectorStatus& source, std::chrono::duration<double> idle) {
  const auto shows = [&](std::string_view code) { return std::ranges::count(source.conditions, code, &plugin::Condition::code) > 0; };
  return shows("source.run_pending") || (!shows("source.run_finished") && source.idle_for < idle);
}

}  // namespace

void DrainWatch::watch(const pipeline::DesiredState& desired) {
  const std::lock_guard lock(mutex_);
  desired_ = desired;
  if (!stopped_ && !thread_.joinable()) thread_ = std::thread([this] { run(); });
}

void DrainWatch::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
  }
  stopping_.notify_all();
  if (thread_.joinable()) thread_.join();
}

bool DrainWatch::wait_for_next_check() {
  std::unique_lock lock(mutex_);
  return !stopping_.wait_for(lock, kDrainCheckInterval, [this] { return stopped_; });
}

DrainWatch::Progress DrainWatch::measure() {
  Progress progress;
  for (const pipeline::ConnectorStatus& status : supervisor_.list()) {
    if (status.state == pipeline::State::kError && !status.next_retry_at)
      progress.failure = fmt::format("{}: {}", status.key, status.last_error ? status.last_error->text : "failed");
    if (!status.enabled) continue;
    const bool is_source = status.type == config::ConnectorType::kSource;
    const bool busy = status.state != pipeline::State::kRunning || (is_source && has_more_input(status, idle_));
    if (busy) progress.waiting_for = fmt::format("{} ({})", status.key, to_string(status.state));
    for (const plugin::Condition& condition : status.conditions) {
      if (condition.code == "file.partial_line") progress.waiting_for = fmt::format("{} (a line has no newline)", status.key);
      if (is_source && !busy && condition.severity == plugin::Severity::kError)
        progress.failure = fmt::format("{}: {}", status.key, condition.text);
    }
    if (status.source) {
      progress.read += status.source->in;
      progress.dead_letters += status.source->accounting.dead_lettered;
    }
    for (const pipeline::PartitionStatus& partition : status.partitions) {
      progress.delivered += partition.accounting.delivered;
      progress.dead_letters += partition.accounting.dead_lettered;
      if (partition.lag_records > 0) progress.waiting_for = status.key;
    }
  }
  if (!progress.waiting_for.empty()) return progress;
  const std::lock_guard lock(mutex_);
  for (const auto& connector : desired_.connectors) {
    const config::ConnectorConfig& sink = connector.config;
    if (sink.enabled && sink.type == config::ConnectorType::kSink && !has_committed_everything(store_, sink).value_or(false))
      progress.waiting_for = sink.key;
  }
  return progress;
}

void DrainWatch::run() {
  const bool terminal = isatty(STDERR_FILENO) != 0;
  const logging::Logger logger;
  while (wait_for_next_check()) {
    const Progress progress = measure();
    const std::string counts =
        fmt::format("{} read, {} delivered, {} dead letters", progress.read, progress.delivered, progress.dead_letters);
    if (terminal) fmt::print(stderr, "\x1b[K");
    if (!progress.failure.empty()) {
      logger.error("cannot drain: {}", progress.failure);
    } else if (progress.waiting_for.empty()) {
      logger.info("drained: {}", counts);
      drained_ = true;
    } else {
      if (terminal) fmt::print(stderr, "{}; waiting for {}\r", counts, progress.waiting_for);
      continue;
    }
    ended_ = true;
    kill(getpid(), SIGTERM);
    return;
  }
}

}  // namespace sluice::app
