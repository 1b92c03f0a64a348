// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <fmt/format.h>
#include <re2/re2.h>

#include "runtime/modules/connect/translation/shared_keys.hpp"

namespace sluice::connect {
namespace {

constexpr std::size_t kSinkTopicsMax = 64;
constexpr std::int64_t kCreatedPartitionsMax = 1'000'000;  // the daemon's validation has the exact limit

// Refuses the client settings that change records or their partitions.
void check_client_plugins(Keys& keys, const std::string& prefix) {
  keys.only(prefix + "interceptor.classes",
            {"", "io.confluent.monitoring.clients.interceptor.MonitoringProducerInterceptor",
             "io.confluent.monitoring.clients.interceptor.MonitoringConsumerInterceptor"},
            "Sluice cannot load Java interceptors");
  constexpr std::string_view kPartitioning = "Sluice places records as Kafka's default partitioner does";
  keys.only(prefix + "partitioner.class", {"", "org.apache.kafka.clients.producer.internals.DefaultPartitioner"}, kPartitioning);
  keys.only(prefix + "partitioner.ignore.keys", {"false"}, kPartitioning);
}

void read_client_overrides(Job& job, Keys& worker, bool is_source, boost::json::object& settings) {
  Keys& keys = job.keys;
  check_client_plugins(worker, is_source ? "producer." : "consumer.");
  if (!is_source) {
    constexpr std::string_view kOwn = "consumer.override.auto.offset.reset";
    Keys& place = keys.has(kOwn) ? keys : worker;
    const std::string_view key = keys.has(kOwn) ? kOwn : "consumer.auto.offset.reset";
    if (place.take_choice(key, {"earliest", "latest"}) == "latest") {
      settings["start_from"] = "latest";
      if (!job.topics_regex.empty()) place.refuse(key, "a sink with topics.regex always starts at the earliest offset");
    }
  }
  keys.harmless(is_source ? "consumer.override.*" : "producer.override.*", "this connector does not use that client");
  for (const std::string prefix : {is_source ? "producer.override." : "consumer.override.", "admin.override."}) {
    check_client_plugins(keys, prefix);
    keys.refuse_if_set(prefix + "bootstrap.servers", "a connector can use only this daemon's topics");
    keys.refuse_if_set(prefix + "group.id", "Sluice keeps a sink's offsets under the connector's name");
    keys.refuse_if_set(prefix + "transactional.id", "Sluice's connectors use no Kafka transactions");
    keys.harmless(prefix + '*', "the connector uses Sluice's log, without a Kafka client");
  }
}

void read_dead_letter_topic(Job& job, boost::json::object& failure) {
  constexpr std::string_view kKey = "errors.deadletterqueue.topic.name";
  constexpr std::string_view kHeadersKey = "errors.deadletterqueue.context.headers.enable";
  Keys& keys = job.keys;
  keys.harmless("errors.deadletterqueue.topic.replication.factor", "every node has a replica");
  const std::string name = keys.take(kKey, "");
  if (name.empty() || name == "dlq.dlq." + job.key) return keys.harmless(kHeadersKey, "a dead letter always has its cause in its headers");
  if (stream_entry(keys, kKey, name).empty()) return;
  if (name.starts_with("dlq.dlq.") || name.starts_with("dlq.secrets."))
    keys.refuse(kKey, "Sluice's own topics begin with dlq.dlq. and dlq.secrets.; choose another name");
  const auto pattern = re2_pattern(keys, "topics.regex", job.topics_regex);
  if (std::ranges::count(job.topics, name) > 0 || (pattern && RE2::FullMatch(name, RE2(*pattern, RE2::Quiet))))
    keys.refuse(kKey, "a sink cannot read its own dead-letter topic, in Connect either");
  boost::json::object& dead_letter = subtable(failure, "dead_letter");
  dead_letter["kafka_topic"] = name;
  if (keys.take_bool(kHeadersKey, false)) dead_letter["connect_name"] = job.name;
}

void read_error_keys(Job& job, bool is_source, boost::json::object& settings) {
  Keys& keys = job.keys;
  job.tolerates_errors = keys.take_choice("errors.tolerance", {"none", "all"}) == "all";
  boost::json::object& failure = subtable(settings, "failure");
  failure["record"] = job.tolerates_errors ? "dead_letter" : "stop";
  if (job.tolerates_errors) subtable(failure, "dead_letter")["max_ratio"] = 1.0;
  for (const char* key : {"errors.retry.timeout", "errors.retry.delay.max.ms"})
    keys.harmless(key, "Sluice retries an outage until it ends");
  for (const char* key : {"errors.log.enable", "errors.log.include.messages"}) keys.harmless(key, "Sluice reports every failed record");
  if (!is_source) read_dead_letter_topic(job, failure);
}

boost::json::object created_topic_options(Keys& keys) {
  const std::string prefix = "topic.creation.default.";
  boost::json::object options;
  const auto partitions = keys.take_integer(prefix + "partitions", -1, kCreatedPartitionsMax);
  if (partitions.value_or(-1) != -1) options["partitions"] = *partitions;
  const std::string cleanup = keys.take_choice(prefix + "cleanup.policy", {"delete", "compact", "compact,delete", "delete,compact"});
  if (cleanup != "delete") options["cleanup"] = cleanup == "compact" ? "compact" : "compact,delete";
  const std::int64_t age = keys.take_integer(prefix + "retention.ms", -1).value_or(-1);
  const std::int64_t bytes = keys.take_integer(prefix + "retention.bytes", -1).value_or(-1);
  if (age >= 0 && cleanup != "compact") subtable(options, "retention")["age"] = milliseconds_text(age);
  if (bytes >= 0 && cleanup != "compact") subtable(options, "retention")["bytes"] = fmt::format("{}B", bytes);
  if (const auto kept = keys.take_integer(prefix + "delete.retention.ms")) options["tombstone_age"] = milliseconds_text(*kept);
  if (keys.take_choice(prefix + "message.timestamp.type", {"CreateTime", "LogAppendTime"}) == "LogAppendTime")
    options["timestamp_type"] = "log_append_time";
  for (const char* option : {"replication.factor", "min.insync.replicas", "unclean.leader.election.enable", "compression.*", "segment.*",
                             "flush.*", "min.cleanable.dirty.ratio", "max.message.bytes", "include", "exclude"})
    keys.harmless(prefix + option, "it tunes Kafka's storage");
  keys.only(prefix + "min.compaction.lag.ms", {"0"},
            "a connector cannot set this topic config; create the topic first, with a Kafka client");
  keys.only("topic.creation.groups", {"", "default"},
            "all topics of a source get the same options; create the other topics first, with a Kafka client");
  return options;
}

}  // namespace

void read_topics(Job& job) {
  Keys& keys = job.keys;
  for (std::string& topic : keys.take_list("topics")) {
    if (job.topics.size() == kSinkTopicsMax) {
      keys.refuse("topics", fmt::format("a sink can list at most {} topics; use topics.regex", kSinkTopicsMax));
      break;
    }
    if (std::ranges::count(job.topics, topic) > 0 || stream_entry(keys, "topics", topic).empty()) continue;
    job.streams.emplace_back(boost::json::object{{"kafka_topic", topic}});
    job.topics.push_back(std::move(topic));
  }
  job.topics_regex = keys.take("topics.regex", "");
  if (job.topics_regex.empty()) {
    if (job.topics.empty() && !keys.is_refused("topics.regex")) keys.refuse("topics", "a sink needs topics or topics.regex");
  } else if (!job.topics.empty()) {
    keys.refuse("topics.regex", "set either topics or topics.regex");
  } else if (const auto pattern = re2_pattern(keys, "topics.regex", job.topics_regex)) {
    job.streams.emplace_back(boost::json::object{{"kafka_topic_regex", *pattern}});
  }
}

void read_topic_creation(Job& job, Keys& worker) {
  boost::json::object options;
  if (worker.take_bool("topic.creation.enable", true)) {
    options = created_topic_options(job.keys);
  } else {
    job.keys.harmless("topic.creation.*", "Connect does not apply it either");
  }
  job.keys.harmless("topic.creation.enable", "only the worker has this setting");
  for (boost::json::value& value : job.streams) {
    boost::json::object& entry = value.as_object();
    entry.insert(options.begin(), options.end());
    // A `kafka_topic` is created with murmur2 too, but accepts an existing topic with another partitioner.
    if (!entry.contains("kafka_topic")) entry["partitioner"] = "murmur2";
  }
}

boost::json::object read_framework_keys(Job& job, Keys& worker, bool is_source) {
  Keys& keys = job.keys;
  boost::json::object settings;
  read_client_overrides(job, worker, is_source, settings);
  read_error_keys(job, is_source, settings);

  // A separate reader leaves the key unmapped, because most classes do not use the number.
  Keys tasks(Properties{{"tasks.max", keys.peek("tasks.max").value_or("1")}});
  job.tasks_max = tasks.take_integer("tasks.max", 1).value_or(1);
  if (tasks.has_refusal()) keys.refuse("tasks.max", "the value must be an integer of at least 1");
  for (const char* key : {"tasks.max", "tasks.max.enforce"}) keys.harmless(key, "the number of tasks does not change the records");
  keys.harmless("connector.plugin.version", "Sluice has one translation of each class");
  keys.harmless("config.action.reload", "Sluice reads secrets again at each reload");
  for (const char* key : {"confluent.license*", "confluent.topic", "confluent.topic.*"}) keys.harmless(key, "Sluice needs no licence");
  if (is_source) {
    keys.harmless("offsets.storage.topic", "Sluice stores a source's position with its records");
    keys.only("exactly.once.support", {"requested"}, "Sluice's connectors use no Kafka transactions; each one's page states its guarantee");
    keys.only("transaction.boundary", {"poll"}, "Sluice's connectors use no Kafka transactions");
    keys.harmless("transaction.boundary.interval.ms", "it applies only with transaction.boundary = interval");
  }
  return settings;
}

}  // namespace sluice::connect
