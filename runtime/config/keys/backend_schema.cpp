// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/backend_schema.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>
#include <sluice/duration.hpp>

#include "runtime/base/host_port.hpp"
#include "runtime/config/cluster_rules.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {

namespace {

// Delivery guarantees depend on these, or other keys set them.
constexpr std::string_view kReservedKafkaProperties[] = {"acks",
                                                         "request.required.acks",
                                                         "enable.idempotence",
                                                         "enable.gapless.guarantee",
                                                         "transactional.id",
                                                         "delivery.report.only.error",
                                                         "isolation.level",
                                                         "enable.partition.eof",
                                                         "enable.auto.commit",
                                                         "auto.commit.enable",
                                                         "enable.auto.offset.store",
                                                         "auto.offset.reset",
                                                         "allow.auto.create.topics",
                                                         "group.id",
                                                         "group.instance.id",
                                                         "group.protocol",
                                                         "partition.assignment.strategy",
                                                         "session.timeout.ms",
                                                         "bootstrap.servers",
                                                         "metadata.broker.list",
                                                         "security.protocol",
                                                         "sasl.mechanism",
                                                         "sasl.mechanisms",
                                                         "sasl.username",
                                                         "sasl.password",
                                                         "plugin.library.paths"};

const Tree& member_or_empty(const Tree& table, std::string_view key) {
  static const Tree kEmpty;
  const Tree* found = table.find(key);
  return found != nullptr ? *found : kEmpty;
}

template <typename T = std::string>
T member_value(const Tree& table, std::string_view key, const T& fallback = {}) {
  const T* value = member_or_empty(table, key).get<T>();
  return value != nullptr ? *value : std::move(fallback);
}

std::optional<std::string> validate_broker(const Tree& value) {
  const auto& text = std::get<std::string>(value.value);
  if (text.find_first_of("/, @") == std::string::npos && split_host_port(text)) return std::nullopt;
  return "must be one host:port without a scheme, such as 127.0.0.1:9092";
}

Schema backend_tls_schema() {
  return {.name = "tls",
          .kind = Kind::kTable,
          .description = "Encryption of the connections to Kafka.",
          .members = {{.name = "enabled",
                       .kind = Kind::kBool,
                       .description = "Connect with TLS, and verify the broker's certificate and host name.",
                       .default_toml = "false"},
                      {.name = "ca_file", .description = "PEM file of trusted CAs.", .default_note = "the system's CAs"},
                      {.name = "cert_file", .description = "PEM file of the client certificate."},
                      {.name = "key_file", .description = "PEM file of the client's private key."},
                      {.name = "key_password", .description = "Password of the private key.", .is_secret = true}}};
}

Schema backend_sasl_schema() {
  return {.name = "sasl",
          .kind = Kind::kTable,
          .description = "SASL authentication to Kafka.",
          .members = {{.name = "mechanism",
                       .description = "Omit it to disable SASL.",
                       .choices = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "GSSAPI"}},
                      {.name = "username", .description = "User name for PLAIN and SCRAM."},
                      {.name = "password", .description = "Password for PLAIN and SCRAM.", .is_secret = true}}};
}

void read_backend_security(const Tree& backend, const std::filesystem::path& file, KafkaConfig& out, std::vector<Finding>& findings) {
  const Tree& tls = member_or_empty(backend, "tls");
  const Tree& sasl = member_or_empty(backend, "sasl");
  const bool encrypted = member_value<bool>(tls, "enabled");
  const std::string mechanism = member_value(sasl, "mechanism");
  out.properties["security.protocol"] = std::string(mechanism.empty() ? "" : "sasl_") + (encrypted ? "ssl" : "plaintext");
  for (const auto& [key, property] :
       {std::pair("ca_file", "ssl.ca.location"), {"cert_file", "ssl.certificate.location"}, {"key_file", "ssl.key.location"}}) {
    if (member_value(tls, key).empty()) continue;
    out.properties[property] = (file.parent_path() / member_value(tls, key)).lexically_normal();
    if (!encrypted)
      findings.push_back(error_at(tls.find(key)->origin, fmt::format("`backend.tls.{}` needs `backend.tls.enabled = true`", key)));
  }
  if (member_value(tls, "cert_file").empty() != member_value(tls, "key_file").empty()) {
    findings.push_back(error_at(tls.origin, "`backend.tls.cert_file` and `backend.tls.key_file` must be set together"));
  }
  const bool needs_login = !mechanism.empty() && mechanism != "GSSAPI";
  if (member_value(sasl, "username").empty() == needs_login || member_value(sasl, "password").empty() == needs_login) {
    findings.push_back(
        error_at(sasl.origin, "`backend.sasl`: a PLAIN or SCRAM `mechanism`, `username` and `password` must be set together"));
  }
  out.secrets = {member_value(sasl, "password"), member_value(tls, "key_password")};
  out.properties.insert({{"sasl.mechanism", mechanism},
                         {"sasl.username", member_value(sasl, "username")},
                         {"sasl.password", out.secrets[0]},
                         {"ssl.key.password", out.secrets[1]}});
  std::erase_if(out.properties, [](const auto& property) { return property.second.empty(); });
}

void read_backend_properties(const Tree& backend, KafkaConfig& out, std::vector<Finding>& findings) {
  constexpr std::string_view kTopicPrefix = "topic.";  // librdkafka accepts it before topic properties
  for (const std::string_view table : {"properties", "secret_properties"}) {
    for (const TreeMember& member : member_value<Tree::Table>(backend, table)) {
      const auto* value = member.value.get<std::string>();
      if (std::ranges::count(kReservedKafkaProperties,
                             std::string_view(member.key).substr(member.key.starts_with(kTopicPrefix) ? kTopicPrefix.size() : 0)) > 0) {
        findings.push_back(error_at(member.key_origin,
                                    fmt::format("the property `{}` is managed by Sluice; remove it from `backend.{}`", member.key, table)));
      } else if (value != nullptr) {
        out.properties[member.key] = *value;
        if (table != "properties") out.secrets.push_back(*value);
      }
    }
  }
  std::erase(out.secrets, "");
}

void check_stream_on_kafka(const Tree& stream, std::vector<Finding>& findings) {
  const auto refuse = [&](const Tree& table, std::string_view key, std::string_view advice) {
    findings.push_back(error_at(table.find(key)->origin, fmt::format("`{}{}` cannot be used on the Kafka back end{}",
                                                                     &table == &stream ? "" : "retention.", key, advice)));
  };
  if (member_value(stream, "stream").contains('.'))
    refuse(stream, "stream", " with a dot in its name, because a dot separates it from the topic");
  for (const char* key : {"enforce_fsync", "index_sync"}) {
    if (member_value<bool>(stream, key)) refuse(stream, key, ", which relies on replication instead of fsync; remove it");
  }
  const Tree& retention = member_or_empty(stream, "retention");
  for (const char* key : {"bytes", "age"}) {
    if (retention.find(key) == nullptr || !member_value(retention, "wait_for_consumers", true)) continue;
    refuse(retention, key, " without `retention.wait_for_consumers = false`, because Kafka also deletes unread records");
  }
}

}  // namespace

Schema backend_schema() {
  return {.name = "backend",
          .kind = Kind::kTable,
          .description = "Where records and positions are stored. All keys but `type` apply only to Kafka.",
          .members = {
              {.name = "type",
               .description = "The embedded log in `data_dir`, or a Kafka cluster. On Kafka, `shards`, `[recovery]` and a topic's "
                              "`flush_interval` have no effect.",
               .default_toml = "\"embedded\"",
               .choices = {"embedded", "kafka"}},
              {.name = "brokers",
               .kind = Kind::kArray,
               .description = "Bootstrap servers, each `host:port`.",
               .minimum = 1,
               .maximum = 256,
               .members = {{.judge = validate_broker}}},
              {.name = "name",
               .description = "Workers with the same name share their connectors. It prefixes consumer groups and transactional ids.",
               .default_toml = "\"sluice\"",
               .maximum = 64,
               .judge = judge_topic_name},
              {.name = "node",
               .description = "Unique name of this worker. If two have the same name, the older one exits.",
               .default_note = "the host name",
               .maximum = 64,
               .judge = judge_topic_name},
              {.name = "topic_prefix",
               .description = "Prefix of the Kafka topic names, such as `prod.`.",
               .maximum = 64,
               .judge = judge_topic_name},
              {.name = "replication_factor",
               .kind = Kind::kInteger,
               .description = "Replicas of the topics that Sluice creates.",
               .default_note = "the broker's default",
               .minimum = 1,
               .maximum = 32},
              {.name = "session_timeout",
               .kind = Kind::kDuration,
               .description = "A silent worker loses its work after this long. Brokers require at least 6s by default.",
               .default_toml = "\"10s\"",
               .minimum = 3000,
               .maximum = 300'000},
              {.name = "properties",
               .kind = Kind::kMap,
               .description = "librdkafka properties. Quote both the name and the value.",
               .members = {Schema{}}},
              {.name = "secret_properties",
               .kind = Kind::kMap,
               .description = "librdkafka properties whose values are masked in logs.",
               .members = {{.is_secret = true}}},
              backend_tls_schema(),
              backend_sasl_schema(),
          }};
}

std::optional<KafkaConfig> read_backend(const Tree& daemon, const std::filesystem::path& file, std::vector<Finding>& findings) {
  const Tree& backend = member_or_empty(daemon, "backend");
  const Tree* brokers = backend.find("brokers");
  if (member_value(backend, "type") != "kafka") {
    if (brokers != nullptr) findings.push_back(error_at(brokers->origin, "`backend.brokers` needs `backend.type = \"kafka\"`"));
    return std::nullopt;
  }
  const Origin& origin = backend.find("type")->origin;
  if (brokers == nullptr) findings.push_back(error_at(origin, "the Kafka back end needs `backend.brokers`"));
  if (member_or_empty(daemon, "cluster").find("members") != nullptr)
    findings.push_back(error_at(origin, "[cluster] cannot be used on the Kafka back end; remove it"));
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  KafkaConfig out{.name = member_value(backend, "name"),
                  .node = member_value<std::string>(backend, "node", host.data()),
                  .topic_prefix = member_value(backend, "topic_prefix"),
                  .replication_factor = static_cast<int>(member_value<std::int64_t>(backend, "replication_factor", -1))};
  out.session_timeout = parse_duration(member_value(backend, "session_timeout")).value_or(out.session_timeout);
  for (const Tree& broker : member_value<Tree::Array>(backend, "brokers")) {
    std::string& list = out.properties["bootstrap.servers"];
    if (const auto* address = broker.get<std::string>()) list.append(list.empty() ? "" : ",").append(*address);
  }
  read_backend_security(backend, file, out, findings);
  read_backend_properties(backend, out, findings);
  return out;
}

void check_on_kafka(const KafkaConfig& kafka, const Tree& connector, std::vector<Finding>& findings) {
  for (const Tree& stream : member_value<Tree::Array>(connector, "streams")) check_stream_on_kafka(stream, findings);
  const std::string derived = key_on_node(member_value(connector, "key"), kafka.node);
  if (member_value(connector, "node") != kEveryNode || derived.size() <= kConnectorKeyBytesMax) return;
  findings.push_back(error_at(connector.find("node")->origin,
                              fmt::format("on this worker the key becomes `{}`, which exceeds {} bytes", derived, kConnectorKeyBytesMax)));
}

}  // namespace sluice::config
