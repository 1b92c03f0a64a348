// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/offsets.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/base/parse_number.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/base/text.hpp"
#include "runtime/config/kafka_topics.hpp"
#include "runtime/definitions/errc.hpp"
#include "runtime/modules/connect/rest/source_offsets.hpp"
#include "runtime/pipeline/health/host_state.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/store/kafka/names.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

struct OffsetChange {
  client::PartitionRef partition{};
  std::optional<Offset> offset{};  // absent: forget the position
  json::object name{};             // for the action `forget_offsets`
};

std::unexpected<Error> invalid_offsets(std::string message) {
  return fail(http::Errc::kBadRequest, std::move(message));
}

// Connect accepts a number as a string too.
std::optional<std::uint64_t> number_at(const json::value& from, std::string_view pointer) {
  boost::system::error_code absent;
  const json::value* found = from.find_pointer(pointer, absent);
  if (found == nullptr) return std::nullopt;
  return parse_number<std::uint64_t>(found->is_string() ? std::string(found->get_string()) : json::serialize(*found));
}

bool forgets_offset(const json::value& item) {
  const json::value* offset = item.is_object() ? item.get_object().if_contains("offset") : nullptr;
  return offset == nullptr || offset->is_null();
}

std::vector<std::string> group_route(const StoredConnector& connector) {
  return {"api", "v1", "groups", std::string(kSinkGroupPrefix) + connector.submitted.name};
}

Result<std::vector<pipeline::StoredProgress>> stored_progress(const store::Store& store, const std::string& key) {
  auto found = pipeline::purge_connector(store, key, /*dry_run=*/true);
  if (!found && found.error().is(pipeline::Errc::kConnectorNotFound)) return std::vector<pipeline::StoredProgress>();
  return found;
}

// A source reads its state only from the topics of its definition, and not from those of a former topic.prefix.
Result<std::string> newest_source_state(const store::Store& store, const StoredConnector& connector,
                                        const std::vector<pipeline::StoredProgress>& progress) {
  const bool is_deferred = connector.document.values.contains(config::kDeferredTable);
  if (is_deferred && !connector.deferred_streams.is_array())
    return fail(http::Errc::kNotReady, "the source's topics are unknown, because a value from a config provider is unreadable or invalid");
  const json::value* const streams = is_deferred ? &connector.deferred_streams : connector.document.values.if_contains("streams");
  client::SourceState newest;
  for (const pipeline::StoredProgress& stored : progress) {
    const auto names_topic = [&](const json::value& entry) {
      const client::TopicName split{text_at(entry, "/stream"), text_at(entry, "/topic")};
      return config::from_kafka_name(text_at(entry, "/kafka_topic")).value_or(split) == stored.topic;
    };
    if (streams != nullptr && std::ranges::none_of(streams->as_array(), names_topic)) continue;
    SLUICE_TRY(auto state, store.states.source_state(stored.ref, connector.key));
    if (state && state->sequence > newest.sequence) newest = *std::move(state);
  }
  return std::string(as_text(newest.bytes));
}

Result<client::PartitionInfo> find_partition(const store::Store& store, const client::TopicName& name, std::uint64_t index) {
  SLUICE_TRY(client::TopicInfo topic, store.topics.describe_topic(name));
  if (index >= topic.partitions.size()) return invalid_offsets(fmt::format("topic {} has no partition {}", client::to_string(name), index));
  client::PartitionInfo& partition = topic.partitions[index];
  if (partition.refused) return fail(*partition.refused);
  return std::move(partition);
}

Result<OffsetChange> sink_offset_change(const store::Store& store, const json::value& item) {
  const std::string topic = text_at(item, "/partition/kafka_topic");
  const auto name = store::kafka::from_kafka_name(topic, "");
  const auto index = number_at(item, "/partition/kafka_partition");
  if (!name || !index)
    return invalid_offsets("The partition for a sink connector offset must contain the keys 'kafka_topic' and 'kafka_partition'");
  const auto partition = find_partition(store, *name, *index);
  if (!partition && partition.error().kind() == ErrorKind::kNotFound) return invalid_offsets(fmt::format("topic {} does not exist", topic));
  if (!partition) return fail(partition.error());
  const json::object named{{"stream", name->stream}, {"topic", name->topic}, {"partition", *index}};
  if (forgets_offset(item)) return OffsetChange{partition->ref, std::nullopt, named};
  const auto offset = number_at(item, "/offset/kafka_offset");
  if (!offset) return invalid_offsets("The offset for a sink connector should either be null or contain the key 'kafka_offset'");
  if (Offset(*offset) < partition->first_offset || Offset(*offset) > partition->next_offset) {
    return invalid_offsets(fmt::format("partition {} of {} has offsets {} to {}, not {}", *index, topic, partition->first_offset.value(),
                                       partition->next_offset.value(), *offset));
  }
  return OffsetChange{partition->ref, Offset(*offset), named};
}

Result<void> await_stopped(const Connectors& connectors, const StoredConnector& connector, const std::stop_token& stop) {
  if (!connector.is_stopped()) {
    return invalid_offsets(
        "Connectors must be in the STOPPED state before their offsets can be modified. This can be done for the specified connector by "
        "issuing a 'PUT' request to the '/connectors/" +
        connector.submitted.name + "/stop' endpoint");
  }
  const auto has_stopped = [](const ControlReply& reply) { return reply.ok() && reply.body.at("enabled") == false; };
  const ControlReply reply = connectors.control().settle(connector.key, "", stop, has_stopped);
  if (has_stopped(reply)) return {};
  return reply.ok() ? fail(http::Errc::kNotReady, "the connector has not stopped yet; retry") : reply.failure();
}

Result<void> purge_progress(const Connectors& connectors, const std::string& key) {
  const auto purged = pipeline::purge_connector(connectors.store(), key, /*dry_run=*/false);
  return purged || purged.error().is(pipeline::Errc::kConnectorNotFound) ? Result<void>() : fail(purged.error());
}

// The two places of the database's time of the last reset that could not reach the offsets table. Both outlive the definition.
// Release 0.4 knows only the first, in the dead-letter topic, so that one is never the older. The second outlives the dead letters too.
std::array<pipeline::HostState, 2> reset_times_of(const store::Store& store, const StoredConnector& sink) {
  const std::string name = "sluice__reset_" + sink.document.text("plugin");
  return {{{store, sink.key, name}, {store, sink.key + "__resets", name}}};
}

bool is_jdbc_sink(const StoredConnector& sink) {
  const std::string plugin = sink.document.text("plugin");
  return plugin == "postgres_sink" || plugin == "mysql_sink";
}

Result<void> apply_reset_time(const store::Store& store, StoredConnector& sink) {
  if (!is_jdbc_sink(sink)) return {};
  for (const pipeline::HostState& place : reset_times_of(store, sink)) {
    SLUICE_TRY(const std::string time, place.read());
    if (time.empty()) continue;
    subtable(sink.document.values, "plugin_config")["offsets_valid_from"] = time;
    break;
  }
  return {};
}

// A sink would otherwise continue from the offsets in its destination.
Result<void> forget_destination_offsets(Connectors& connectors, StoredConnector connector, const json::object& arguments,
                                        const std::stop_token& stop) {
  if (connector.document.text("plugin") == "iceberg_sink") {
    SLUICE_TRY(const auto progress, stored_progress(connectors.store(), connector.key));
    if (progress.empty()) return {};
    return invalid_offsets("an Iceberg table keeps this sink's offsets; to write the records again, create a connector with a new name");
  }
  const ControlReply reply = connectors.control().call("POST", {"api", "v1", "connectors", connector.key, "actions", "forget_offsets"},
                                                       stop, json::serialize(arguments));
  if (!reply.ok()) return reply.is("pipeline.no_such_action") && !is_jdbc_sink(connector) ? Result<void>() : reply.failure();
  const std::string valid_from = text_at(reply.body, "/offsets_valid_from");
  if (valid_from.empty()) return {};
  for (const pipeline::HostState& place : reset_times_of(connectors.store(), connector))
    SLUICE_CHECK(place.update([&](std::string_view) { return Result<std::string>(valid_from); }));
  SLUICE_CHECK(apply_reset_time(connectors.store(), connector));
  return connectors.save(connector);
}

// A source uses its start only while it has no stored position.
Result<void> restart_source_at(Connectors& connectors, StoredConnector connector, json::object start) {
  if (connector.submitted.start != start) {
    connector.submitted.start = std::move(start);
    SLUICE_CHECK(connectors.configure(connector, connector.submitted.config));
    SLUICE_CHECK(connectors.save(connector));
  }
  return purge_progress(connectors, connector.key);
}

Result<void> delete_old_group(const Connectors& connectors, const StoredConnector& connector, const std::stop_token& stop) {
  const ControlReply reply = connectors.control().call("DELETE", group_route(connector), stop);
  return reply.ok() || reply.status == 404 ? Result<void>() : reply.failure();
}

bool subscribes_to(const Properties& config, const client::TopicName& topic) {
  Keys keys(config);
  const std::vector<std::string> named = keys.take_list("topics");
  if (named.empty()) return sluice::config::matches_kafka_regex(keys.take("topics.regex", ""), topic);
  return std::ranges::count(named, store::kafka::to_kafka_name(topic, "").value_or("")) > 0;
}

// Fails unless Submitted::start names the partition of this source, as it is configured now.
Result<void> check_source_partition(const StoredConnector& connector) {
  if (connector.document.text("plugin") != "mysql_cdc_source")
    return invalid_offsets("only the offset of a Debezium MySQL source can be set; send DELETE to make this source start over");
  const std::string server = debezium_server_name(connector.effective_config());
  if (text_at(json::value(connector.submitted.start), "/partition/server") != trimmed(server))
    return invalid_offsets(fmt::format("the partition of the source's offset must be {{\"server\": \"{}\"}}", clean_text(server, 200)));
  return {};
}

Result<std::vector<client::TopicName>> listed_topics(const Connectors& connectors, const std::string& key, const std::stop_token& stop) {
  const ControlReply reply = connectors.control().call("GET", {"api", "v1", "connectors"}, stop);
  if (!reply.ok()) return reply.failure();
  std::vector<client::TopicName> names;
  for (const json::value& row : reply.body.at("connectors").as_array()) {
    if (text_at(row, "/key") != key) continue;
    for (const json::value& topic : row.at("topics").as_array()) {
      if (auto name = client::parse_topic_name(topic.as_string())) names.push_back(*std::move(name));
    }
  }
  return names;
}

}  // namespace

Result<bool> has_stored_offsets(const Connectors& connectors, const std::string& key) {
  SLUICE_TRY(const auto progress, stored_progress(connectors.store(), key));
  return !progress.empty();
}

Result<std::optional<json::array>> read_offsets(const Connectors& connectors, const StoredConnector& connector) {
  SLUICE_TRY(const auto progress, stored_progress(connectors.store(), connector.key));
  json::array offsets;
  if (connector.submitted.is_source) {
    SLUICE_TRY(const std::string state, newest_source_state(connectors.store(), connector, progress));
    if (!state.empty()) return source_offsets(connector.document.text("plugin"), connector.effective_config(), state);
    if (connector.submitted.start.contains("partition")) offsets.emplace_back(connector.submitted.start);
    return offsets;
  }
  for (const pipeline::StoredProgress& stored : progress) {
    const auto topic = store::kafka::to_kafka_name(stored.topic, "");
    if (!topic || !stored.committed_next) continue;
    offsets.push_back(json::object{{"partition", json::object{{"kafka_partition", stored.partition.value()}, {"kafka_topic", *topic}}},
                                   {"offset", json::object{{"kafka_offset", stored.committed_next->value()}}}});
  }
  return offsets;
}

Result<void> alter_offsets(Connectors& connectors, StoredConnector connector, const json::array& offsets, const std::stop_token& stop) {
  SLUICE_CHECK(await_stopped(connectors, connector, stop));
  if (connector.submitted.is_source) {
    if (offsets.size() != 1 || !offsets.front().is_object()) return invalid_offsets("a source takes exactly one partition with its offset");
    // The position of another partition would not be this source's.
    StoredConnector checked = connector;
    checked.submitted.start = offsets.front().get_object();
    SLUICE_CHECK(check_source_partition(checked));
    SLUICE_CHECK(apply_start(connectors.store(), checked));
    return restart_source_at(connectors, std::move(connector), forgets_offset(offsets.front()) ? json::object() : checked.submitted.start);
  }
  const store::Store& store = connectors.store();
  std::vector<OffsetChange> changes;
  json::array partitions;
  for (const json::value& item : offsets) {
    SLUICE_TRY(changes.emplace_back(), sink_offset_change(store, item));
    partitions.emplace_back(changes.back().name);
  }
  const json::object arguments{{"partitions", std::move(partitions)}};
  SLUICE_CHECK(forget_destination_offsets(connectors, connector, arguments, stop));
  for (const auto& [partition, offset, name] : changes)
    SLUICE_CHECK(offset ? store.offsets.seek(partition, connector.key, *offset)
                        : store.connectors.forget_connector(partition, connector.key));
  return {};
}

Result<void> reset_offsets(Connectors& connectors, StoredConnector connector, const std::stop_token& stop) {
  SLUICE_CHECK(await_stopped(connectors, connector, stop));
  if (connector.submitted.is_source) return restart_source_at(connectors, std::move(connector), {});
  SLUICE_CHECK(forget_destination_offsets(connectors, connector, {}, stop));
  // A re-created sink would otherwise take the group's offsets over again.
  SLUICE_CHECK(delete_old_group(connectors, connector, stop));
  return purge_progress(connectors, connector.key);
}

Result<PartitionOffsets> offsets_of_old_group(const Connectors& connectors, const StoredConnector& connector, const std::stop_token& stop) {
  PartitionOffsets offsets;
  if (connector.submitted.is_source) return offsets;
  const std::vector<std::string> route = group_route(connector);
  const ControlReply group = connectors.control().call("GET", route, stop);
  if (group.status == 404) return offsets;
  if (!group.ok()) return group.failure();
  if (!group.body.at("members").as_array().empty()) {
    return fail(definitions::Errc::kManagedElsewhere,
                fmt::format("the consumer group {} has members; stop the connector on its Connect worker first", route.back()));
  }
  for (const json::value& row : group.body.at("partitions").as_array()) {
    SLUICE_TRY(const client::TopicName topic, client::parse_topic_name(text_at(row, "/topic")));
    const auto committed = number_at(row, "/committed_offset");
    if (!committed || !subscribes_to(connector.effective_config(), topic)) continue;
    SLUICE_TRY(const auto partition, find_partition(connectors.store(), topic, number_at(row, "/partition").value_or(0)));
    SLUICE_TRY(const auto own, connectors.store().offsets.position(partition.ref, connector.key));
    // Connect's consumer also starts at the beginning if its offset is out of range.
    const Offset offset(*committed);
    if (!own && offset >= partition.first_offset && offset <= partition.next_offset) offsets.emplace_back(partition.ref, offset);
  }
  return offsets;
}

Result<void> apply_start(const store::Store& store, StoredConnector& connector) {
  if (!connector.submitted.is_source) return apply_reset_time(store, connector);
  // As in Connect, the offset of a former topic.prefix stays stored and has no effect.
  if (connector.submitted.start.empty() || !check_source_partition(connector)) return {};
  const json::value start = connector.submitted.start;
  if (forgets_offset(start)) return {};
  const json::object* offset = start.at("offset").if_object();
  const std::string file = text_at(start, "/offset/file");
  const std::string gtids = text_at(start, "/offset/gtids");
  const auto position = number_at(start, "/offset/pos");
  if (offset == nullptr || file.empty() || !position || file.contains('$') || gtids.contains('$'))
    return invalid_offsets("the offset needs a valid `file` and `pos`, and may have `gtids`");
  const auto is_set = [&](std::string_view name) {
    return offset->contains(name) && offset->at(name) != false && offset->at(name) != "false";
  };
  if ((is_set("snapshot") && !is_set("snapshot_completed")) || is_set("incremental_snapshot_collections"))
    return invalid_offsets("the offset is from an unfinished snapshot; let the old connector finish it, or start without an offset");
  if (Keys(connector.effective_config()).take_choice("snapshot.mode", {"initial", "always"}) == "always") return {};
  json::object& settings = subtable(connector.document.values, "plugin_config");
  settings["start_position"] = gtids.empty() ? fmt::format("{}:{}", file, *position) : gtids;
  settings["snapshot"] = false;
  return {};
}

Result<TopicProgress> topic_progress(const Connectors& connectors, const StoredConnector& connector, const std::stop_token& stop) {
  const bool is_source = connector.submitted.is_source;
  SLUICE_TRY(const auto written, is_source ? listed_topics(connectors, connector.key, stop) : std::vector<client::TopicName>());
  SLUICE_TRY(const auto topics, connectors.store().topics.list_topics());
  TopicProgress progress;
  for (const client::TopicInfo& topic : topics) {
    std::uint64_t sum = 0;
    for (const client::PartitionInfo& partition : topic.partitions) {
      const auto read = std::ranges::find(partition.consumers, connector.key, &client::PartitionInfo::Consumer::group);
      if (read != partition.consumers.end()) sum += read->committed_next.value();
      if (std::ranges::count(written, topic.name) > 0) sum += partition.next_offset.value();
    }
    if (const auto name = store::kafka::to_kafka_name(topic.name, ""); name && sum > 0) progress[*name] = sum;
  }
  return progress;
}

}  // namespace sluice::connect
