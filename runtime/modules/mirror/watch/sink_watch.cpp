// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/watch/sink_watch.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "runtime/app/shell_word.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/changes/json_fields.hpp"
#include "runtime/changes/settings.hpp"
#include "runtime/pipeline/health/host_state.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::seconds kSteadyTableCheckInterval{10};
constexpr std::size_t kNamedTablesMax = 10;
// `sluice init` of release 0.2 wrote it for a sink that was to read every table.
constexpr std::string_view kReleasedInitPattern = "public.*";

pipeline::HostState table_memory_of(const store::Store& store, const std::string& sink) {
  return {store, sink, "sluice__tables"};
}

std::string list_of_tables(const std::map<std::string, std::string>& tables) {
  std::string text;
  for (const auto& [table, topic] : tables | std::views::take(kNamedTablesMax)) text += (text.empty() ? "" : ", ") + table;
  if (tables.size() > kNamedTablesMax) text += fmt::format(" and {} more", tables.size() - kNamedTablesMax);
  return (tables.size() == 1 ? "table " : "tables ") + text;
}

std::string snapshot_arguments(const std::map<std::string, std::string>& tables) {
  if (tables.size() > kNamedTablesMax) return " '*'";
  std::string text;
  for (const auto& [table, topic] : tables) text += ' ' + as_shell_word(table);
  return text;
}

std::string partition_label(const pipeline::PartitionStatus& partition) {
  return fmt::format("{}/{}", client::to_string(partition.topic), partition.partition);
}

}  // namespace

class SinkWatch::Probe : public changes::TableProbe {
 public:
  Probe(const Surroundings& around, const config::ConnectorConfig& sink, const pipeline::ConnectorStatus& status,
        const config::ConnectorConfig& source)
      : around_(around), sink_(sink), status_(status), source_(source) {}

  // The source of a one-off job has finished, and does not follow its database any further.
  std::optional<Position> source_position() override { return around_.is_one_off ? Position() : around_.sources.position(source_.key); }

  // Asks the log, because the end offsets in a sink's status may be old.
  std::optional<std::map<std::string, Offsets>> sink_offsets() override {
    std::map<std::string, Offsets> offsets;
    for (const pipeline::PartitionStatus& partition : status_.partitions) {
      if (partition.topic.stream != source_.streams.front().name.stream) continue;
      const auto topic = around_.store.topics.describe_topic(partition.topic);
      if (!topic) return std::nullopt;
      const auto found = std::ranges::find(topic->partitions, partition.partition, &client::PartitionInfo::index);
      if (found == topic->partitions.end() || found->refused) return std::nullopt;
      offsets[partition_label(partition)] = {.committed = partition.committed_next.value(), .end = found->next_offset.value()};
    }
    return offsets;
  }

  std::optional<std::map<std::string, std::string>> table_topics() override {
    auto topics = around_.sources.topics(source_);
    // A one-off job would wait for ever for a source that keeps refusing.
    if (!topics && around_.is_one_off) topics.emplace();
    return topics;
  }

  bool is_overlooked(const std::string& topic) override {
    const auto name = client::parse_topic_name(topic);
    if (!name || sink_.streams.size() != 1) return false;
    const client::TopicName& pattern = sink_.streams.front().name;
    return pattern.stream == name->stream && pattern.topic == kReleasedInitPattern &&
           std::ranges::none_of(around_.sinks, [&](const pipeline::KnownSink& sink) { return sink.reads(*name); });
  }

  bool request_snapshot(const std::string& table, const std::string& cause) override {
    const auto failure = around_.sources.request_snapshot(source_.key, table);
    const logging::Logger log(sink_.key);
    if (failure) {
      log.warn("cannot request a snapshot of table {} from {}: {}", table, source_.key, *failure);
    } else {
      log.info("requested a snapshot of table {} from {}: {}", table, source_.key, cause);
    }
    return !failure;
  }

 private:
  const Surroundings& around_;
  const config::ConnectorConfig& sink_;
  const pipeline::ConnectorStatus& status_;
  const config::ConnectorConfig& source_;
};

// A mirror with an empty target lists no table, so only its plugin shows what it is. A plugin that has neither the actions of `sluice
// mirror verify` nor the operator's word may list a table only while it has events for it.
bool SinkWatch::recognize_mirror(const Surroundings& around, const pipeline::ConnectorStatus& status) {
  if (!keeps_list_) {
    const auto descriptor = around.supervisor.descriptor(config_.key);
    keeps_list_ = descriptor && (config_.request_snapshots || descriptor->action("compare_describe") != nullptr) &&
                  (!status.tables.empty() || changes::is_in_mirror_mode(config_.plugin_config_json, descriptor->config_schema_json));
  }
  is_mirror_ = is_mirror_ || keeps_list_.value_or(false) || !status.tables.empty();
  if (status.tables.size() >= SLUICE_TABLES_MAX) keeps_list_ = false;
  return is_mirror_;
}

// Another node may have run the sink since the last load.
bool SinkWatch::load_memory(const Surroundings& around, const pipeline::ConnectorStatus& status) {
  if (since_ && stored_ != memory_) return true;
  const auto text = table_memory_of(around.store, config_.key).read();
  if (!text) return false;
  if (text->empty()) {
    // Each start of a sink raises the epoch of its partitions.
    const bool has_run = std::ranges::any_of(status.partitions, [](const auto& partition) { return partition.epoch.value() > 1; });
    memory_ = {.is_inherited = has_run || !std::holds_alternative<config::StartEarliest>(config_.start_from)};
    stored_.reset();
  } else {
    stored_ = memory_ = changes::TableMemory::decode(*text);
  }
  return true;
}

// After a failure the memory stays in this process, and the next look tries again.
void SinkWatch::store_memory(const Surroundings& around) {
  if (stored_ == memory_) return;
  const auto edit = [this](std::string_view /*stored*/) -> Result<std::string> { return memory_.encode(); };
  if (table_memory_of(around.store, config_.key).update(edit)) stored_ = memory_;
}

std::optional<std::vector<config::ConnectorConfig>> SinkWatch::find_sources(const Surroundings& around) const {
  std::vector<config::ConnectorConfig> sources;
  std::set<std::string> defined;
  for (const pipeline::DesiredConnector& connector : around.desired.connectors) {
    defined.insert(connector.config.key);
    if (connector.config.type == config::ConnectorType::kSource && connector.config.enabled) sources.push_back(connector.config);
  }
  if (around.has_peers) {
    const auto keys = around.sources.sources_of(config_.streams);
    if (!keys) return std::nullopt;
    for (const std::string& key : *keys) {
      if (auto source = defined.contains(key) ? std::nullopt : around.sources.definition(key)) sources.push_back(*std::move(source));
    }
  }
  std::erase_if(sources, [this](const config::ConnectorConfig& source) {
    const auto is_fed = [&](const config::StreamConfig& stream) { return stream.name.stream == source.streams.front().name.stream; };
    return std::ranges::none_of(config_.streams, is_fed);
  });
  return sources;
}

bool SinkWatch::check(const Surroundings& around, const pipeline::ConnectorStatus& status, const config::ConnectorConfig& source) {
  auto shown = around.sources.status(source.key);
  // A source that starts with the sink shows its tables a little later.
  if (!shown) return std::chrono::microseconds(system_clock().wall() - status.since) < kSteadyTableCheckInterval;
  Feed& feed = feeds_.try_emplace(source.key, Feed{.check = changes::TableCheck(source.key)}).first->second;
  if (std::exchange(feed.since, shown->since) != shown->since) feed.check.restart();
  changes::TableFacts facts{
      .source_tables = std::move(shown->tables),
      .lists_every_table =
          keeps_list_.value_or(false) && changes::keeps_tables(config_.transforms_json) && changes::keeps_tables(source.transforms_json),
      .may_request = config_.request_snapshots,
      .now = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::microseconds(system_clock().wall().value()))};
  // The sink's list cannot show a name that contains one of its secrets.
  std::erase_if(facts.source_tables, [this](const auto& item) { return mask_data(item.first, config_.secrets) != item.first; });
  for (const plugin::TableStatus& table : status.tables)
    facts.sink_tables[table.name] = {table.is_streaming(), table.is_held(), table.needs_snapshot, table.text};
  // A change source writes to the first partition.
  for (const pipeline::PartitionStatus& partition : status.partitions) {
    if (partition.partition.value() == 0) facts.topics.insert(client::to_string(partition.topic));
  }
  Probe probe(around, config_, status, source);
  show(source.key, feed.check.run(facts, probe, memory_), status, feed);
  return feed.is_pending || feed.check.is_checking();
}

void SinkWatch::show(const std::string& source, changes::TableFindings findings, const pipeline::ConnectorStatus& status, Feed& feed) {
  // The SQL sinks report a topic whose start they have missed. An operator who clears that warning must not get this one instead.
  for (const plugin::Condition& condition : status.conditions) {
    if (condition.code != "mirror.incomplete") continue;
    std::erase_if(findings.missing, [&](const auto& item) {
      const bool is_covered = condition.subject.starts_with(item.second + '/');
      if (is_covered) memory_.never_listed[source].insert(item.first);
      return is_covered;
    });
  }
  std::vector<plugin::Condition> conditions;
  if (!findings.missing.empty()) {
    conditions.push_back(
        {.code = "pipeline.tables_missing",
         .subject = source,
         .severity = config_.request_snapshots ? plugin::Severity::kError : plugin::Severity::kWarning,
         .text = fmt::format("the target lacks a snapshot of {} of source {}{}", list_of_tables(findings.missing), source,
                             config_.request_snapshots ? ", and requesting one has not helped" : ""),
         .hint = fmt::format("Run `sluice connector snapshot {}{}`.{}", source, snapshot_arguments(findings.missing),
                             config_.request_snapshots ? "" : " With `request_snapshots = true`, the sink does that by itself.")});
  }
  if (!findings.unread.empty()) {
    conditions.push_back({.code = "pipeline.tables_not_read",
                          .subject = source,
                          .text = fmt::format("source {} captures {}, but no sink reads topics such as {}", source,
                                              list_of_tables(findings.unread), findings.unread.begin()->second),
                          .hint = R"(Set this sink's `topic_pattern` to "*.*", or narrow the source's `tables`.)"});
  }
  for (plugin::Condition& condition : conditions) {
    const auto known = std::ranges::find(feed.conditions, condition.code, &plugin::Condition::code);
    condition.since = known == feed.conditions.end() ? system_clock().wall() : known->since;
    if (known == feed.conditions.end()) logging::Logger(config_.key).warn("{} [{}] {}", condition.text, condition.code, condition.hint);
  }
  feed.conditions = std::move(conditions);
  feed.is_pending = findings.is_pending;
}

// With Debezium's envelope, a source sends no events for some changes. That is information for its consumers, but makes a mirror wrong.
void SinkWatch::repeat_missing_events(const Surroundings& around, const std::vector<config::ConnectorConfig>& sources) {
  pipeline::KnownSink reader;
  for (const config::StreamConfig& stream : config_.streams) reader.streams.push_back(stream.name);
  std::map<std::string, std::vector<plugin::Condition>> all;
  for (const config::ConnectorConfig& source : sources) {
    if (changes::text_of(changes::parse_or_null(source.plugin_config_json), "envelope") != "debezium") continue;
    const std::vector<plugin::Condition>& shown = all[source.key] = missing_events_[source.key];
    auto found = around.sources.conditions(source.key, "debezium.no_events");
    if (!found) continue;
    // A transform can route a table to any topic.
    const auto topics = found->empty() || !changes::keeps_tables(source.transforms_json) ? std::nullopt : around.sources.topics(source);
    std::erase_if(*found, [&](const plugin::Condition& condition) {
      if (!topics || !topics->contains(condition.subject)) return false;
      const auto name = client::parse_topic_name(topics->at(condition.subject));
      return name && !reader.reads(*name);
    });
    for (plugin::Condition& condition : *found) {
      const auto known = std::ranges::find(shown, condition.subject, &plugin::Condition::subject);
      condition.since = known == shown.end() ? system_clock().wall() : known->since;
      if (known == shown.end()) logging::Logger(config_.key).warn("{} [{}] {}", condition.text, condition.code, condition.hint);
    }
    all[source.key] = *std::move(found);
  }
  missing_events_ = std::move(all);
}

void SinkWatch::look(const Surroundings& around, const pipeline::ConnectorStatus& status) {
  for (auto& [source, feed] : feeds_) feed.is_pending = false;
  if (status.state != pipeline::State::kRunning || status.partitions.empty() || !recognize_mirror(around, status)) return;
  const auto flagged = static_cast<std::size_t>(std::ranges::count_if(status.tables, &plugin::TableStatus::needs_snapshot));
  const bool has_changed = std::exchange(flagged_tables_, flagged) != flagged || since_ != status.since;
  if (!around.is_one_off && !has_changed && system_clock().monotonic() < due_) return;
  due_ = system_clock().monotonic() + kSteadyTableCheckInterval;
  auto sources = find_sources(around);
  if (!sources) return;
  repeat_missing_events(around, *sources);
  std::erase_if(*sources, [](const config::ConnectorConfig& source) { return !changes::marks_snapshots(source.plugin_config_json); });
  std::erase_if(feeds_, [&](const auto& item) { return std::ranges::count(*sources, item.first, &config::ConnectorConfig::key) == 0; });
  if (since_ != status.since) {
    if (!load_memory(around, status)) return;
    since_ = status.since;
    for (auto& [source, feed] : feeds_) feed.check.restart();
  }
  for (const config::ConnectorConfig& source : *sources) {
    if (check(around, status, source)) due_ = {};
  }
  store_memory(around);
}

bool SinkWatch::is_pending() const {
  return std::ranges::any_of(feeds_, [](const auto& item) { return item.second.is_pending; });
}

std::vector<plugin::Condition> SinkWatch::conditions() const {
  std::vector<plugin::Condition> all;
  for (const auto& [source, feed] : feeds_) all.insert(all.end(), feed.conditions.begin(), feed.conditions.end());
  for (const auto& [source, conditions] : missing_events_) all.insert(all.end(), conditions.begin(), conditions.end());
  return all;
}

}  // namespace sluice::app
