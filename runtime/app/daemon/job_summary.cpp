// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/job_summary.hpp"

#include <algorithm>
#include <functional>
#include <ranges>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/app/commands/table.hpp"
#include "runtime/base/log_access.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/dead_letters/retry_progress.hpp"
#include "runtime/pipeline/health/health.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace {

constexpr std::size_t kSummaryLinesMax = 5;  // of one kind, per connector
constexpr std::size_t kSummaryExampleColumns = 300;
constexpr std::uint64_t kSummaryDeadLettersRead = 100'000;

struct DeadLetterCause {
  std::string code;
  std::string example;
  std::uint64_t count = 0;
};

struct WaitingDeadLetters {
  std::uint64_t count = 0;
  std::vector<DeadLetterCause> causes{};  // of the oldest kSummaryDeadLettersRead, most frequent first
};

std::string with_hint(std::string_view text, std::string_view hint) {
  return hint.empty() ? std::string(text) : fmt::format("{}{} {}", text, text.ends_with('.') ? "" : ".", hint);
}

void count_cause(const RecordView& stored, std::vector<DeadLetterCause>& causes) {
  const auto letter = pipeline::decode_dead_letter(stored);
  if (!letter) return;
  const pipeline::DeadLetterReason& reason = letter->reason;
  const auto known = std::ranges::find(causes, reason.code, &DeadLetterCause::code);
  if (known != causes.end()) {
    ++known->count;
  } else {
    causes.push_back({reason.code, with_hint(shorten(reason.text, kSummaryExampleColumns), reason.hint), 1});
  }
}

// Leaves out the dead letters that were retried, replaced or purged.
Result<WaitingDeadLetters> find_waiting_dead_letters(const store::Store& store, const std::string& key) {
  WaitingDeadLetters waiting;
  const auto topic = store.topics.describe_topic(pipeline::dead_letter_topic(key));
  if (!topic && topic.error().is(client::Errc::kTopicNotFound)) return waiting;
  if (!topic) return fail(topic.error());
  const client::PartitionInfo& partition = topic->partitions.front();
  SLUICE_TRY(const auto progress, pipeline::read_retry_progress(store, key, *topic));
  const pipeline::RetriedOffsets settled = progress.settled();
  Offset next = settled.next_missing(partition.first_offset);
  while (next < partition.next_offset && waiting.count < kSummaryDeadLettersRead) {
    SLUICE_TRY(const auto read, store.reader.read(partition.ref, {.from = next}));
    for (const client::LogRecord& letter : read.records) {
      if (settled.contains(letter.offset)) continue;
      ++waiting.count;
      count_cause(letter.record, waiting.causes);
    }
    if (read.next <= next) break;
    next = settled.next_missing(read.next);
  }
  if (next < partition.next_offset) waiting.count = std::max(waiting.count, settled.count_missing(partition));
  std::ranges::sort(waiting.causes, std::greater{}, &DeadLetterCause::count);
  return waiting;
}

// Returns whether the connector may have waiting dead letters.
bool log_dead_letter_causes(const store::Store& store, const std::string& key, bool is_source) {
  const logging::Logger log(key);
  const auto waiting = find_waiting_dead_letters(store, key);
  if (!waiting) {
    log.warn("cannot read the dead letters: {}", waiting.error().to_string());
    return true;
  }
  if (waiting->count == 0) return false;
  std::uint64_t others = waiting->count;
  for (const DeadLetterCause& cause : waiting->causes | std::views::take(kSummaryLinesMax)) {
    log.warn("{} dead letter(s) with {}, such as: {}", cause.count, cause.code, cause.example);
    others -= cause.count;
  }
  if (others > 0) log.warn("{} more dead letter(s)", others);
  log.warn(
      "`sluice dlq list {0}` lists the dead letters. After a fix, run `sluice dlq retry {0}` {1}. If the origin can repeat "
      "its records, --fresh instead discards the job's topics and loads everything again.",
      key, is_source ? "and then the job" : "with a running daemon");
  return true;
}

// Returns whether the connector has a warning, or an input that matches nothing.
bool log_job_warnings(const pipeline::ConnectorStatus& status, bool is_strict) {
  std::size_t count = 0;
  for (const plugin::Condition& condition : status.conditions) {
    // These can be mere notices, because a daemon waits for input.
    const bool lacks_input = is_strict && (condition.code == "file.no_match" || condition.code == "s3.no_objects");
    if (condition.severity != plugin::Severity::kWarning && !lacks_input) continue;
    if (++count <= kSummaryLinesMax) logging::Logger(status.key).warn("{}: {}", condition.code, with_hint(condition.text, condition.hint));
  }
  return count > 0;
}

// A lasting notice describes data that the job has written, such as a rounded value.
void log_job_notices(const pipeline::ConnectorStatus& status) {
  std::size_t count = 0;
  for (const plugin::Condition& condition : status.conditions) {
    if (condition.is_lasting && condition.severity == plugin::Severity::kInfo && ++count <= kSummaryLinesMax)
      logging::Logger(status.key).info("{}: {}", condition.code, with_hint(condition.text, condition.hint));
  }
}

// Returns the routed topics that have records and no reader. Those like Debezium's `__debezium-heartbeat` need none.
Result<std::vector<std::string>> find_unread_routes(const store::Store& store, const config::ConnectorConfig& source,
                                                    const std::vector<pipeline::KnownSink>& sinks) {
  std::vector<std::string> unread;
  SLUICE_TRY(const auto names, pipeline::source_topics(store, source));
  for (const client::TopicName& name : names) {
    if (std::ranges::count(source.streams, name, &config::StreamConfig::name) > 0) continue;
    const auto reads = [&](const pipeline::KnownSink& sink) { return sink.reads(name); };
    if (name.topic.starts_with("__debezium") || std::ranges::any_of(sinks, reads)) continue;
    SLUICE_TRY(const auto topic, store.topics.describe_topic(name));
    std::uint64_t records = 0;
    for (const client::PartitionInfo& partition : topic.partitions)
      records += partition.records_between(partition.first_offset, partition.next_offset);
    if (records > 0) unread.push_back(fmt::format("{} ({} record(s))", client::to_string(name), records));
  }
  return unread;
}

// Returns whether a source may have routed records to a topic that no sink reads. A job without sinks is meant to fill topics.
bool log_unread_routes(const store::Store& store, std::span<const pipeline::DesiredConnector> connectors) {
  std::vector<pipeline::KnownSink> sinks;
  for (const pipeline::DesiredConnector& connector : connectors) {
    if (connector.config.type == config::ConnectorType::kSink) sinks.push_back(pipeline::to_known_sink(connector.config));
  }
  bool has_unread = false;
  for (const pipeline::DesiredConnector& connector : connectors) {
    if (sinks.empty() || !connector.config.enabled || connector.config.type != config::ConnectorType::kSource) continue;
    const auto unread = find_unread_routes(store, connector.config, sinks);
    if (unread && unread->empty()) continue;
    has_unread = true;
    const logging::Logger log(connector.config.key);
    if (unread) {
      log.warn("no sink reads {} routed topic(s), such as {}. Add them to a sink's `streams`, or correct the route and run with --fresh.",
               unread->size(), unread->front());
    } else {
      log.warn("cannot check the routed topics: {}", unread.error().to_string());
    }
  }
  return has_unread;
}

// Their hints name a command that a one-off job cannot serve.
void log_lasting_faults(const pipeline::ConnectorStatus& status) {
  std::set<std::string_view> codes;
  for (const plugin::Condition& condition : status.conditions) {
    if (condition.is_lasting && condition.severity != plugin::Severity::kInfo) codes.insert(condition.code);
  }
  if (codes.empty()) return;
  logging::Logger(status.key)
      .warn(
          "later runs also report {}, until you run `sluice connector acknowledge`. That needs a daemon: start `sluice run` without "
          "--until-drained first",
          fmt::join(codes, " and "));
}

// Returns whether the connector fails the job.
bool log_job_errors(const pipeline::ConnectorStatus& status) {
  std::vector<std::string> causes = status.enabled ? error_causes(status) : std::vector<std::string>();
  if (has_failed_for_good(status))
    causes.insert(causes.begin(), status.last_error ? with_hint(status.last_error->text, status.last_error->hint) : "failed");
  for (const std::string& cause : causes | std::views::take(kSummaryLinesMax))
    logging::Logger().error("cannot drain: {}: {}", status.key, cause);
  if (causes.size() > kSummaryLinesMax)
    logging::Logger().error("cannot drain: {}: {} more errors", status.key, causes.size() - kSummaryLinesMax);
  log_lasting_faults(status);
  return !causes.empty();
}

Result<client::Accounting> stored_accounting(const store::Store& store, const config::ConnectorConfig& connector) {
  client::Accounting sum;
  if (connector.type == config::ConnectorType::kSource) {
    SLUICE_TRY(const auto states, pipeline::newest_source_states(store, connector));
    sum = states.forgotten.accounting;
    for (const auto& [split, state] : states.newest) sum += state.accounting;
    return sum;
  }
  SLUICE_TRY(const auto names, pipeline::sink_topics(store.topics, connector));
  for (const client::TopicName& name : names) {
    const auto topic = store.topics.describe_topic(name);
    if (!topic) continue;
    for (const client::PartitionInfo& partition : topic->partitions) {
      if (const auto position = store.offsets.position(partition.ref, connector.key).value_or(std::nullopt)) sum += position->accounting;
    }
  }
  return sum;
}

}  // namespace

bool has_failed_for_good(const pipeline::ConnectorStatus& status) {
  return status.state == pipeline::State::kError && !status.next_retry_at;
}

std::vector<std::string> error_causes(const pipeline::ConnectorStatus& status) {
  std::vector<std::string> causes;
  for (const plugin::Condition& condition : status.conditions) {
    if (condition.severity == plugin::Severity::kError) causes.push_back(with_hint(condition.text, condition.hint));
  }
  if (causes.empty() && std::ranges::any_of(status.tables, &plugin::TableStatus::is_held)) {
    const pipeline::HealthReport report = pipeline::health_of(status);
    causes.push_back(with_hint(report.text, report.hint));
  }
  return causes;
}

std::uint64_t count_skipped_records(const store::Store& store, const pipeline::DesiredState& desired) {
  std::uint64_t skipped = 0;
  for (const pipeline::DesiredConnector& connector : desired.connectors) {
    const client::Accounting accounting = stored_accounting(store, connector.config).value_or(client::Accounting{});
    skipped += accounting.skipped + accounting.expired;
  }
  return skipped;
}

bool log_job_summary(const store::Store& store, const EndedJob& job) {
  const logging::Logger log;
  bool has_dead_letters = false;
  bool has_warnings = false;
  bool has_errors = false;
  for (const pipeline::ConnectorStatus& status : job.statuses) {
    if (status.enabled && status.type) {
      has_dead_letters = log_dead_letter_causes(store, status.key, status.type == config::ConnectorType::kSource) || has_dead_letters;
      log_job_notices(status);
      has_warnings = log_job_warnings(status, job.is_strict) || has_warnings;
    }
    has_errors = log_job_errors(status) || has_errors;
  }
  if (job.skipped > 0) log.warn("this run skipped {} record(s)", job.skipped);
  if (has_errors) {
    logging::write_public(logging::Level::kError, fmt::format("incomplete: {}", job.counts));
    return false;
  }
  const bool has_unread_routes = log_unread_routes(store, job.connectors);
  logging::write_public(logging::Level::kInfo, fmt::format("drained: {}", job.counts));
  std::vector<std::string_view> faults;
  if (has_dead_letters) faults.emplace_back("dead letters");
  if (job.skipped > 0) faults.emplace_back("skipped records");
  if (has_warnings) faults.emplace_back("warnings");
  if (has_unread_routes) faults.emplace_back("records that no sink reads");
  if (!job.is_strict || faults.empty()) return true;
  log.error("--strict fails the job, because it has {}", fmt::join(faults, " and "));
  return false;
}

}  // namespace sluice::app
