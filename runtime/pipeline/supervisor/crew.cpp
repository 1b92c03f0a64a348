// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/crew.hpp"

#include <algorithm>
#include <tuple>

#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"
#include "runtime/pipeline/health/condition_store.hpp"
#include "runtime/pipeline/health/secret_store.hpp"
#include "runtime/pipeline/source/split_roster.hpp"
#include "runtime/pipeline/transforms/transform_status.hpp"

namespace sluice::pipeline {

namespace {

// By how much it needs somebody's attention.
int urgency(State state) {
  constexpr State kByUrgency[] = {State::kStopped,    State::kRunning,  State::kPaused,  State::kStarting, State::kStopping,
                                  State::kConnecting, State::kRetrying, State::kStalled, State::kError};
  return static_cast<int>(std::ranges::find(kByUrgency, state) - std::begin(kByUrgency));
}

// Counters are added up. What a gauge means only its author knows, so each instance's stands for itself.
void add_metrics(std::vector<plugin::PluginMetric>& all, const std::vector<plugin::PluginMetric>& of_instance, std::uint32_t worker) {
  for (const plugin::PluginMetric& metric : of_instance) {
    const auto known = std::ranges::find(all, metric.name, &plugin::PluginMetric::name);
    if (metric.is_counter && known != all.end()) {
      known->value += metric.value;
      continue;
    }
    all.push_back(metric);
    if (!metric.is_counter) all.back().worker = worker;
  }
}

// A table that several instances report is shown as the one with the most trouble has it.
void merge_tables(std::vector<plugin::TableStatus>& tables) {
  std::ranges::sort(tables, {}, [](const plugin::TableStatus& table) {
    return std::tuple(std::string_view(table.name), !table.is_held(), table.is_streaming(), -table.lag_ms);
  });
  tables.erase(std::ranges::unique(tables, {}, &plugin::TableStatus::name).begin(), tables.end());
}

void add(ConnectorStatus& sum, const ConnectorStatus& more) {
  if (urgency(more.state) > urgency(sum.state)) std::tie(sum.state, sum.since) = std::tie(more.state, more.since);
  if (more.last_error && (!sum.last_error || sum.last_error->at < more.last_error->at)) sum.last_error = more.last_error;
  if (more.next_retry_at) sum.next_retry_at = std::min(sum.next_retry_at.value_or(*more.next_retry_at), *more.next_retry_at);
  sum.last_success_at = std::max(sum.last_success_at, more.last_success_at);
  if (sum.plugin_version.empty()) sum.plugin_version = more.plugin_version;
  sum.retries += more.retries;
  sum.connect_attempts = std::max(sum.connect_attempts, more.connect_attempts);
  sum.idle_for = std::min(sum.idle_for, more.idle_for);
  sum.input = std::max(sum.input, more.input);
  sum.recovery_is_overdue = sum.recovery_is_overdue || more.recovery_is_overdue;
  sum.nacks += more.nacks;
  sum.possible_duplicates += more.possible_duplicates;
  sum.bytes_in += more.bytes_in;
  sum.bytes_out += more.bytes_out;
  sum.queue_records += more.queue_records;
  sum.queue_bytes += more.queue_bytes;
  sum.restarts = std::max(sum.restarts, more.restarts);
  for (const plugin::Condition& condition : more.conditions) {
    const auto is_same = [&](const plugin::Condition& known) { return known.code == condition.code && known.subject == condition.subject; };
    if (std::ranges::none_of(sum.conditions, is_same)) sum.conditions.push_back(condition);
  }
  sum.tables.insert(sum.tables.end(), more.tables.begin(), more.tables.end());
  sum.partitions.insert(sum.partitions.end(), more.partitions.begin(), more.partitions.end());
}

}  // namespace

Crew::Crew(const WorkerContext& context, bool paused, const std::optional<plugin::Outcome>& held_back)
    : roster_(std::make_shared<SplitRoster>(context.config->workers, context.clock->monotonic())) {
  const std::uint32_t count = context.config->workers;
  const auto dead_letters = std::make_shared<DeadLetterWriter>(context.store, *context.config, context.placement);
  const auto outcomes = std::make_shared<OutcomeWindow>(context.config->failure.dead_letter_ratio_max);
  conditions_ = std::make_shared<ConditionStore>(*context.store, *context.clock, *context.config);
  const auto secret_state = std::make_shared<SecretStore>(*context.store, context.config->key, context.secret_keys);
  transform_status_ = std::make_shared<TransformStatus>(*context.store, *context.clock, *context.config, conditions_, latencies_);
  for (std::uint32_t index = 0; index < count; ++index) {
    WorkerContext own = context;
    own.transform_status = transform_status_;
    own.conditions = conditions_;
    own.secret_state = secret_state;
    own.latencies = latencies_;
    own.blocking_record = blocking_record_;
    own.share = {index, count};
    own.dead_letters = dead_letters;
    own.outcomes = outcomes;
    own.roster = roster_;
    own.board = std::make_shared<StatusBoard>(*context.config, *context.clock);
    runners_.push_back(std::make_shared<Runner>(std::move(own), paused, held_back));
  }
}

ConnectorStatus Crew::snapshot() const {
  std::vector<ConnectorStatus> instances;
  instances.reserve(runners_.size());
  for (const auto& runner : runners_) instances.push_back(runner->snapshot());
  ConnectorStatus together = merged(instances);
  together.source = roster_->status();
  together.latencies = latencies_->snapshot();
  std::ranges::move(conditions_->conditions(), std::back_inserter(together.conditions));
  std::ranges::move(transform_status_->steps.conditions(), std::back_inserter(together.conditions));
  return together;
}

void Crew::set_paused(bool paused) const {
  for (const auto& runner : runners_) runner->set_paused(paused);
}

bool Crew::is_restarting() const {
  return std::ranges::any_of(runners_, [](const auto& runner) { return runner->is_restarting(); });
}

bool Crew::abandoned() const {
  return std::ranges::any_of(runners_, [](const auto& runner) { return runner->abandoned(); });
}

ConnectorStatus merged(const std::vector<ConnectorStatus>& instances) {
  ConnectorStatus sum = instances.front();
  if (instances.size() > 1) sum.plugin_metrics.clear();
  for (std::uint32_t i = 0; instances.size() > 1 && i < instances.size(); ++i) {
    if (i > 0) add(sum, instances[i]);
    add_metrics(sum.plugin_metrics, instances[i].plugin_metrics, i);
  }
  if (instances.size() > 1) merge_tables(sum.tables);
  std::ranges::sort(sum.partitions, {}, place_of);
  return sum;
}

}  // namespace sluice::pipeline
