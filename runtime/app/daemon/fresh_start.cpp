// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/fresh_start.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "runtime/base/logging.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/health/secret_store.hpp"
#include "runtime/pipeline/source/state_choice.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace {

struct FreshStartPlan {
  std::vector<const client::TopicInfo*> discarded{};
  std::vector<const client::TopicInfo*> kept{};
  std::vector<std::pair<client::PartitionRef, std::string>> source_positions{};
};

std::uint64_t stored_records(const client::TopicInfo& topic) {
  std::uint64_t records = 0;
  for (const client::PartitionInfo& partition : topic.partitions)
    records += partition.records_between(partition.first_offset, partition.next_offset);
  return records;
}

// A source registers in every partition that it writes, which includes the topics that it routes records to.
Result<FreshStartPlan> plan_fresh_start(const store::Store& store, const std::vector<client::TopicInfo>& topics,
                                        const pipeline::DesiredState& desired) {
  FreshStartPlan plan;
  for (const client::TopicInfo& topic : topics) {
    if (pipeline::secret_state_owner(topic.name)) continue;  // a new run needs the current refresh token
    bool is_discarded = false;
    for (const pipeline::DesiredConnector& connector : desired.connectors) {
      const config::ConnectorConfig& config = connector.config;
      if (!config.enabled || config.type != config::ConnectorType::kSource) continue;
      is_discarded = is_discarded || topic.name == pipeline::dead_letter_topic(config.key);
      is_discarded = is_discarded || std::ranges::count(config.streams, topic.name, &config::StreamConfig::name) > 0;
      for (const client::PartitionInfo& partition : topic.partitions) {
        if (partition.refused) continue;
        SLUICE_TRY(const auto sources, store.states.sources(partition.ref, config.key));
        if (sources.empty()) continue;
        is_discarded = true;
        plan.source_positions.emplace_back(partition.ref, config.key);
      }
    }
    (is_discarded ? plan.discarded : plan.kept).push_back(&topic);
  }
  return plan;
}

// A sink's dead letters go only if it will get all its input again.
Result<void> add_dead_letters_of_sinks(const store::Store& store, const pipeline::DesiredState& desired, FreshStartPlan& plan) {
  const auto find_kept = [&](const client::TopicName& name) { return std::ranges::find(plan.kept, name, &client::TopicInfo::name); };
  for (const pipeline::DesiredConnector& connector : desired.connectors) {
    const config::ConnectorConfig& config = connector.config;
    if (!config.enabled || config.type != config::ConnectorType::kSink) continue;
    SLUICE_TRY(const auto inputs, pipeline::sink_topics(store.topics, config));
    if (std::ranges::any_of(inputs, [&](const client::TopicName& name) { return find_kept(name) != plan.kept.end(); })) continue;
    if (const auto letters = find_kept(pipeline::dead_letter_topic(config.key)); letters != plan.kept.end()) {
      plan.discarded.push_back(*letters);
      plan.kept.erase(letters);
    }
  }
  return {};
}

}  // namespace

Result<void> discard_job_data(const store::Store& store, const pipeline::DesiredState& desired) {
  if (!desired.rejected.empty())
    return fail(Errc::kInvalidArgument, "a connector definition is invalid, so nothing was discarded; `sluice check` shows the error");
  SLUICE_TRY(const auto topics, store.topics.list_topics());
  SLUICE_TRY(FreshStartPlan plan, plan_fresh_start(store, topics, desired));
  SLUICE_CHECK(add_dead_letters_of_sinks(store, desired, plan));
  for (const pipeline::DesiredConnector& connector : desired.connectors) {
    if (connector.config.enabled) SLUICE_CHECK(pipeline::keep_slot_claim(store, connector.config));
  }
  // Positions go first, so that a crash cannot leave a position whose records are gone.
  for (const auto& [partition, key] : plan.source_positions) SLUICE_CHECK(store.connectors.forget_connector(partition, key));
  const logging::Logger log;
  for (const client::TopicInfo* topic : plan.discarded) {
    SLUICE_CHECK(store.topics.delete_topic(topic->name));
    log.info("--fresh: discarded the topic {} with {} record(s) and its positions", client::to_string(topic->name), stored_records(*topic));
  }
  for (const client::TopicInfo* topic : plan.kept) {
    if (stored_records(*topic) > 0) log.info("--fresh: kept the topic {}, which no enabled source writes", client::to_string(topic->name));
  }
  if (!plan.discarded.empty()) log.info("--fresh: the destinations keep what earlier runs have written");
  return {};
}

}  // namespace sluice::app
