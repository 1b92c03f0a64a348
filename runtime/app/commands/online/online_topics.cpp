// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <chrono>

#include <fmt/format.h>
#include <sluice/duration.hpp>
#include <sluice/size.hpp>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/online.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

std::uint64_t records_in(const json::value& topic) {
  std::uint64_t sum = 0;
  for (const json::value& partition : array_field(topic, "partitions")) {
    if (!value_field(partition, "records").is_null()) {
      sum += number_or_zero(partition, "records");
      continue;
    }
    // An older daemon reports only the offset range, which includes gaps.
    sum += number_or_zero(partition, "next_offset") -
           std::min(number_or_zero(partition, "first_offset"), number_or_zero(partition, "next_offset"));
  }
  return sum;
}

std::uint64_t bytes_in(const json::value& topic) {
  std::uint64_t sum = 0;
  for (const json::value& partition : array_field(topic, "partitions")) sum += number_or_zero(partition, "size_bytes");
  return sum;
}

std::size_t refused_in(const json::value& topic) {
  return static_cast<std::size_t>(std::ranges::count_if(
      array_field(topic, "partitions"), [](const json::value& partition) { return !value_field(partition, "refused").is_null(); }));
}

// What the scrub found, a line each; empty if there is nothing.
std::string damage_in(const json::value& topic) {
  std::string out;
  for (const json::value& partition : array_field(topic, "partitions")) {
    for (const json::value& damage : array_field(value_field(partition, "scrub"), "damage"))
      out += fmt::format("  partition {}: {}\n", text_field(partition, "partition"), text_field(damage, "message"));
  }
  return out;
}

// Empty for a topic that was never compacted.
std::string compaction_in(const json::value& topic) {
  Table table({"PARTITION", "COMPACTED TO", "PASSES", "REMOVED", "COMPACTION"});
  bool any = false;
  for (const json::value& partition : array_field(topic, "partitions")) {
    const json::value& compaction = value_field(partition, "compaction");
    if (compaction.is_null()) continue;
    any = true;
    std::string state = "idle";
    if (const json::value& done = value_field(compaction, "progress"); done.is_number())
      state = fmt::format("running, {:.0f}%", 100 * done.to_number<double>());
    if (!value_field(compaction, "error").is_null()) state = "failed, will retry: " + text_field(compaction, "error");
    table.add({text_field(partition, "partition"), text_field(compaction, "end_offset"), text_field(compaction, "passes"),
               text_field(compaction, "removed_records"), state});
  }
  return any ? "\n" + table.text() : "";
}

std::size_t damaged_segments(const json::value& partition) {
  return array_field(value_field(partition, "scrub"), "damage").size();
}

std::size_t damaged_in(const json::value& topic) {
  std::size_t sum = 0;
  for (const json::value& partition : array_field(topic, "partitions")) sum += damaged_segments(partition);
  return sum;
}

void print_topic_consumers(const Console& console, const json::value& topic) {
  const bool waits = value_field(value_field(value_field(topic, "options"), "retention"), "wait_for_consumers") == json::value(true);
  Table table({"CONSUMER", "LAG", "COMMITTED"});
  std::string notes;
  for (const json::value& consumer : array_field(topic, "consumers")) {
    const std::string name = text_field(consumer, "name");
    std::string committed;
    for (const json::value& partition : array_field(topic, "partitions")) {
      for (const json::value& position : array_field(partition, "consumers")) {
        if (text_field(position, "name") != name) continue;
        committed += fmt::format("{}{}:{}", committed.empty() ? "" : " ", text_field(partition, "partition"),
                                 text_field(position, "committed_next"));
      }
    }
    table.add({name, text_field(consumer, "lag_records"), committed});
    if (!waits || value_field(consumer, "defined") == json::value(true)) continue;
    notes += fmt::format(
        "Retention waits for {0}, but no such connector on this node reads the topic. If it was removed, run `sluice connector purge "
        "{0}`.\n",
        name);
  }
  if (!table.empty()) console.print("\n" + table.text() + notes);
}

void print_topic(const Console& console, const json::value& topic) {
  const json::value& options = value_field(topic, "options");
  const json::value& retention = value_field(options, "retention");
  const std::string keep =
      value_field(retention, "bytes").is_null() ? "unlimited" : format_bytes(number_or_zero(retention, "bytes")) + " per partition";
  const bool ages = !value_field(retention, "age_ms").is_null();
  const std::string keep_for = ages ? format_span(std::chrono::milliseconds(number_or_zero(retention, "age_ms"))) : "unlimited";
  const bool by_record_time = text_field(options, "uses_record_time") == "true" && text_field(options, "timestamp_type") == "create_time";
  const std::uint64_t hard_bytes = number_or_zero(retention, "hard_bytes");
  const std::uint64_t batch_bytes = number_or_zero(options, "batch_bytes_max");
  console.print(describe({{"topic", text_field(topic, "name")},
                          {"incarnation", text_field(topic, "incarnation")},
                          {"fsync before acknowledgement", text_field(options, "enforce_fsync")},
                          {"index sync", text_field(options, "index_sync")},
                          {"compression", text_field(options, "compression")},
                          {"segment size", format_bytes(number_or_zero(options, "segment_bytes"))},
                          {"retention size", keep},
                          {"retention time", ages && by_record_time ? keep_for + ", by record timestamp" : keep_for},
                          {"hard size limit", hard_bytes == 0 ? "unlimited" : format_bytes(hard_bytes)},
                          {"waits for consumers", text_field(retention, "wait_for_consumers")},
                          {"cleanup", text_field(options, "cleanup")},
                          {"tombstone age", format_span(std::chrono::milliseconds(number_or_zero(options, "tombstone_age_ms")))},
                          {"partitioner", text_field(options, "partitioner")},
                          {"timestamp type", text_field(options, "timestamp_type")},
                          {"Kafka batch limit", batch_bytes == 0 ? "unlimited" : format_bytes(batch_bytes)}}));
  if (const json::object* configs = value_field(options, "kafka_configs").if_object(); configs != nullptr && !configs->empty()) {
    console.print("\nKafka configs\n");
    for (const auto& config : *configs)
      console.print(fmt::format("  {}={}\n", printable(config.key()), text_field(value_field(options, "kafka_configs"), config.key())));
  }
  Table table({"PARTITION", "GROUP", "FIRST", "NEXT", "SIZE", "DAMAGED", "REFUSED"});
  for (const json::value& partition : array_field(topic, "partitions")) {
    table.add({text_field(partition, "partition"), text_field(partition, "group"), text_field(partition, "first_offset"),
               text_field(partition, "next_offset"), format_bytes(number_or_zero(partition, "size_bytes")),
               std::to_string(damaged_segments(partition)), text_field(partition, "refused")});
  }
  console.print("\n" + table.text());
  if (text_field(options, "cleanup") == "compact" && (ages || hard_bytes != 0 || !value_field(retention, "bytes").is_null()))
    console.print("\nThe retention limits have no effect with cleanup = compact. To apply them, set `--cleanup compact,delete`.\n");
  print_topic_consumers(console, topic);
  console.print(compaction_in(topic));
  if (const std::string damage = damage_in(topic); !damage.empty()) {
    console.print("\ncorrupt segments; `sluice explain log.scrub_damage` says what to do\n" + damage);
  }
}

// An empty text leaves the field out.
Result<void> put_size_limit(json::object& body, std::string_view field, std::string_view flag, const std::string& text) {
  if (text.empty()) return {};
  const auto size = parse_size(text.find_first_not_of("0123456789") == std::string::npos ? text + "B" : text);
  if (!size && text != "unlimited")
    return fail(Errc::kInvalidArgument, fmt::format("{} is '{}'; use a size such as 10GiB, or unlimited", flag, text));
  body[field] = size ? json::value(size->bytes) : json::value();
  return {};
}

Result<json::object> retention_fields(const TopicRetention& options) {
  json::object body;
  SLUICE_CHECK(put_size_limit(body, "retention_bytes", "--bytes", options.bytes));
  SLUICE_CHECK(put_size_limit(body, "hard_bytes", "--hard-bytes", options.hard_bytes));
  if (!options.age.empty()) {
    const auto age = parse_duration(options.age);
    if (!age && options.age != "unlimited")
      return fail(Errc::kInvalidArgument, fmt::format("--age is '{}'; use a duration such as 7d, or unlimited", options.age));
    body["retention_age_ms"] = age ? json::value(age->count()) : json::value();
  }
  if (options.wait_for_consumers) body["wait_for_consumers"] = *options.wait_for_consumers;
  return body;
}

Result<void> put_policies(json::object& body, const TopicPolicies& policies) {
  if (!policies.cleanup.empty()) body["cleanup"] = policies.cleanup;
  if (!policies.timestamp_type.empty()) body["timestamp_type"] = policies.timestamp_type;
  if (!policies.partitioner.empty()) body["partitioner"] = policies.partitioner;
  if (!policies.tombstone_age.empty()) {
    const auto age = parse_duration(policies.tombstone_age);
    if (!age)
      return fail(Errc::kInvalidArgument, fmt::format("--tombstone-age is '{}'; use a duration such as 1d", policies.tombstone_age));
    body["tombstone_age_ms"] = age->count();
  }
  return put_size_limit(body, "batch_bytes_max", "--batch-bytes-max", policies.batch_bytes_max);
}

void print_topic_warnings(const Console& console, const json::value& topic) {
  if (console.json()) return;
  for (const json::value& warning : array_field(topic, "warnings")) {
    if (warning.is_string()) console.warn("warning: " + printable(warning.get_string()));
  }
}

}  // namespace

Result<ExitCode> topic_configure(const Console& console, const ServerOptions& server, const TopicConfigure& options) {
  SLUICE_TRY(json::object body, retention_fields(options.retention));
  SLUICE_CHECK(put_policies(body, options.policies));
  if (options.compression) body["compression"] = *options.compression;
  if (options.flush_interval_ms) body["flush_interval_ms"] = *options.flush_interval_ms;
  if (options.segment_bytes) body["segment_bytes"] = *options.segment_bytes;
  if (options.uses_record_time) body["uses_record_time"] = *options.uses_record_time;
  SLUICE_TRY(const std::string target, topic_target(options.retention.name));
  SLUICE_TRY(const Remote remote, Remote::find(server));
  if (!options.confirmed) {
    json::object trial = body;
    trial["dry_run"] = true;
    SLUICE_TRY(const auto reviewed, remote.post(target + "/options", trial));
    print_topic_warnings(console, reviewed);
    if (!array_field(reviewed, "warnings").empty())
      return fail(Errc::kInvalidArgument, "nothing was changed: the change has warnings; add --yes to proceed");
  }
  SLUICE_TRY(const auto topic, remote.post(target + "/options", body));
  print_topic_warnings(console, topic);
  if (console.json()) {
    console.print_json(topic);
  } else {
    print_topic(console, topic);
  }
  return ExitCode::kOk;
}

Result<ExitCode> topic_add_partitions(const Console& console, const ServerOptions& server, const TopicAddPartitions& options) {
  SLUICE_TRY(const std::string target, topic_target(options.name));
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(auto topic, remote.post(target + "/partitions", json::object{{"total", options.total}, {"dry_run", !options.confirmed}}));
  print_topic_warnings(console, topic);
  if (topic.is_object()) topic.as_object()["done"] = options.confirmed;
  const std::size_t count = array_field(topic, "partitions").size();
  console.print_result(topic, options.confirmed ? fmt::format("{} has {} partition(s)\n", options.name, count)
                                                : fmt::format("{} has {} partition(s) and would have {}; partitions cannot be removed\n"
                                                              "  nothing was changed; add --yes to proceed\n",
                                                              options.name, count, options.total));
  return ExitCode::kOk;
}

Result<ExitCode> topic_create(const Console& console, const ServerOptions& server, const TopicCreate& topic) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  json::object body;
  body["name"] = topic.name;
  if (topic.partitions) body["partitions"] = *topic.partitions;
  if (topic.no_fsync) body["enforce_fsync"] = false;
  if (topic.index_sync) body["index_sync"] = true;
  if (topic.compression) body["compression"] = *topic.compression;
  if (topic.flush_interval_ms) body["flush_interval_ms"] = *topic.flush_interval_ms;
  if (topic.segment_bytes) body["segment_bytes"] = *topic.segment_bytes;
  if (topic.retention_bytes) body["retention_bytes"] = *topic.retention_bytes;
  if (topic.retention_age_ms) body["retention_age_ms"] = *topic.retention_age_ms;
  if (topic.wait_for_consumers) body["wait_for_consumers"] = true;
  if (topic.hard_bytes) body["hard_bytes"] = *topic.hard_bytes;
  SLUICE_CHECK(put_policies(body, topic.policies));
  SLUICE_TRY(const auto answer, remote.post("/api/v1/topics", body));
  if ((topic.retention_bytes || topic.retention_age_ms) && !topic.wait_for_consumers && topic.policies.cleanup != "compact" &&
      !console.json()) {
    console.warn(
        fmt::format("warning: retention deletes records even if a sink has not read them. To wait for sinks, run `sluice topic retention "
                    "{} --wait-for-consumers true`",
                    topic.name));
  }
  console.print_result(
      answer, fmt::format("created {} with {} partition(s)\n", text_field(answer, "name"), array_field(answer, "partitions").size()));
  return ExitCode::kOk;
}

Result<ExitCode> topic_retention(const Console& console, const ServerOptions& server, const TopicRetention& options) {
  SLUICE_TRY(const json::object body, retention_fields(options));
  SLUICE_TRY(const std::string target, topic_target(options.name));
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto topic, body.empty() ? remote.get(target) : remote.post(target + "/retention", body));
  if (console.json()) {
    console.print_json(topic);
  } else {
    print_topic(console, topic);
  }
  return ExitCode::kOk;
}

Result<ExitCode> topic_list(const Console& console, const ServerOptions& server) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto answer, remote.get("/api/v1/topics"));
  if (console.json()) {
    console.print_json(answer);
    return ExitCode::kOk;
  }
  Table table({"TOPIC", "PARTITIONS", "RECORDS", "SIZE", "DAMAGED", "REFUSED"});
  for (const json::value& topic : array_field(answer, "topics")) {
    table.add({text_field(topic, "name"), std::to_string(array_field(topic, "partitions").size()), std::to_string(records_in(topic)),
               format_bytes(bytes_in(topic)), std::to_string(damaged_in(topic)), std::to_string(refused_in(topic))});
  }
  console.print(table.empty() ? "no topics\n" : table.text());
  return ExitCode::kOk;
}

Result<ExitCode> topic_describe(const Console& console, const ServerOptions& server, const std::string& topic) {
  SLUICE_TRY(const std::string target, topic_target(topic));
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto answer, remote.get(target));
  if (console.json()) {
    console.print_json(answer);
  } else {
    print_topic(console, answer);
    print_topic_warnings(console, answer);
  }
  return ExitCode::kOk;
}

Result<ExitCode> topic_purge(const Console& console, const ServerOptions& server, const TopicRemoval& purge) {
  SLUICE_TRY(const std::string target, topic_target(purge.name));
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto topic, purge.carry_out ? remote.post(target + "/purge", json::object()) : remote.get(target));
  const std::uint64_t records = purge.carry_out ? number_or_zero(topic, "purged") : records_in(topic);
  if (console.json()) {
    json::object out;
    out["name"] = text_field(topic, "name");
    out["records"] = records;
    out["done"] = purge.carry_out;
    console.print_json(out);
  } else if (purge.carry_out) {
    console.print(fmt::format("purged {}: deleted {} record(s); offsets are not reset\n", purge.name, records));
  } else {
    console.print(fmt::format(
        "{} has {} record(s), {}; purging deletes them even if a sink has not read them\n  nothing was changed; add --yes to proceed\n",
        purge.name, records, format_bytes(bytes_in(topic))));
  }
  return ExitCode::kOk;
}

Result<ExitCode> topic_delete(const Console& console, const ServerOptions& server, const TopicRemoval& removal) {
  SLUICE_TRY(const std::string target, topic_target(removal.name));
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto topic, removal.carry_out ? remote.remove(target) : remote.get(target));
  if (console.json()) {
    json::object out;
    out["name"] = text_field(topic, "name");
    out["records"] = records_in(topic);
    out["done"] = removal.carry_out;
    out["used_by"] = array_field(topic, "used_by");
    console.print_json(out);
  } else if (removal.carry_out) {
    console.print(fmt::format("deleted {} with {} record(s)\n", removal.name, records_in(topic)));
  } else if (const json::array& users = array_field(topic, "used_by"); !users.empty()) {
    std::string keys;
    for (const json::value& key : users) keys += (keys.empty() ? "" : ", ") + (key.is_string() ? printable(key.get_string()) : "-");
    console.print(
        fmt::format("{} is used by {} and cannot be deleted\n  nothing was changed; remove the connector(s) first\n", removal.name, keys));
  } else {
    console.print(
        fmt::format("{} has {} partition(s) with {} record(s), {}; deleting it also deletes its committed offsets\n  nothing was changed; "
                    "add --yes to proceed\n",
                    removal.name, array_field(topic, "partitions").size(), records_in(topic), format_bytes(bytes_in(topic))));
  }
  return ExitCode::kOk;
}

}  // namespace sluice::app
