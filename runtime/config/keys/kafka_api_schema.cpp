// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/kafka_api_schema.hpp"

#include <set>

#include <fmt/format.h>
#include <sluice/duration.hpp>

#include "runtime/base/host_port.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/keys/cluster_schema.hpp"
#include "runtime/config/keys/http_schema.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

template <typename T>
std::optional<T> kafka_api_value(const Tree& table, std::string_view key) {
  const Tree* found = table.find(key);
  const T* value = found == nullptr ? nullptr : found->get<T>();
  return value == nullptr ? std::nullopt : std::optional(*value);
}

std::vector<std::string> member_kafka_addresses(const ClusterConfig& cluster, std::uint16_t port) {
  std::vector<std::string> out;
  for (const ClusterMember& member : cluster.members) {
    const std::string_view host = std::string_view(member.address).substr(0, member.address.rfind(':'));
    out.push_back(member.kafka_address.empty() ? fmt::format("{}:{}", host, port) : member.kafka_address);
  }
  return out;
}

std::vector<std::string> kafka_api_problems(const DaemonConfig& daemon, const KafkaApiConfig& api, const HostPort& address) {
  std::vector<std::string> problems;
  if (daemon.kafka) problems.emplace_back("[kafka_api] cannot be used on the Kafka back end; connect the clients to its brokers");
  if (api.tls && !daemon.http.tls) problems.emplace_back("`kafka_api.tls` requires a certificate in [http.tls]");
  if (!is_loopback(address.host) && (!api.tls || daemon.http.api_keys.empty())) {
    problems.push_back(
        fmt::format("`kafka_api.address` is `{}`, which other machines could reach without TLS or SASL; add [http.tls] and "
                    "[[http.api_keys]] and leave `kafka_api.tls` on, or use a loopback address",
                    api.address));
  }
  if (address.port != 0 && ((daemon.http.tcp && api.address == daemon.http.address) || api.address == daemon.http.metrics_address))
    problems.emplace_back("`kafka_api.address` needs a port of its own");
  if (!daemon.cluster) return problems;
  if (address.port == 0) problems.emplace_back("`kafka_api.address` needs a fixed port in a cluster");
  if (std::set(api.advertised.begin(), api.advertised.end()).size() != api.advertised.size())
    problems.emplace_back("two cluster members have the same address for Kafka clients; set `kafka_address` in each of `cluster.members`");
  return problems;
}

}  // namespace

Schema kafka_api_schema() {
  return {
      .name = "kafka_api",
      .kind = Kind::kTable,
      .description = "The listener for Kafka clients, which is off without `address`. See [Kafka API](kafka-api.md).",
      .members = {
          {.name = "address",
           .description = "`host:port` to listen on. A non-loopback address requires TLS and `http.api_keys`. Port 0 takes any free "
                          "port, which is written to `<data_dir>/kafka.port`.",
           .judge = validate_http_address},
          {.name = "advertised_address",
           .description = "`host:port` that clients are told to connect to. A cluster uses `kafka_address` in `cluster.members` instead.",
           .default_note = "the IP address and port that the client connected to",
           .judge = validate_advertised_address},
          {.name = "tls",
           .kind = Kind::kBool,
           .description = "Use TLS, with the certificate in `http.tls`.",
           .default_note = "true if `http.tls` is set"},
          {.name = "auto_create_topics",
           .kind = Kind::kBool,
           .description = "Create a topic when a client that may write to it asks for it.",
           .default_toml = "true"},
          {.name = "default_partitions",
           .kind = Kind::kInteger,
           .description = "Partitions of a topic that a client creates without giving a number.",
           .default_toml = "1",
           .minimum = 1,
           .maximum = 4096},
          {.name = "max_connections",
           .kind = Kind::kInteger,
           .description = "Maximum number of open connections.",
           .default_toml = "4096",
           .minimum = 1,
           .maximum = 1'000'000},
          {.name = "offsets_retention",
           .kind = Kind::kDuration,
           .description = "How long a [consumer group](../guides/consumer-groups.md) without members or commits keeps its offsets.",
           .default_toml = "\"7d\"",
           .minimum = std::chrono::milliseconds(std::chrono::hours(1)).count(),
           .maximum = metadata::kRetentionAgeMax.count()},
      }};
}

std::optional<KafkaApiConfig> read_kafka_api(const DaemonConfig& daemon, const Tree& table, std::vector<Finding>& findings) {
  KafkaApiConfig api{
      .address = kafka_api_value<std::string>(table, "address").value_or(""),
      .advertised = {kafka_api_value<std::string>(table, "advertised_address").value_or("")},
      .tls = kafka_api_value<bool>(table, "tls").value_or(daemon.http.tls.has_value()),
      .auto_create_topics = kafka_api_value<bool>(table, "auto_create_topics").value_or(true),
      .default_partitions = static_cast<std::uint32_t>(kafka_api_value<std::int64_t>(table, "default_partitions").value_or(1)),
      .connections_max = static_cast<std::uint32_t>(kafka_api_value<std::int64_t>(table, "max_connections").value_or(1)),
      .offsets_retention =
          parse_duration(kafka_api_value<std::string>(table, "offsets_retention").value_or("")).value_or(std::chrono::days(7))};
  const auto address = split_host_port(api.address);
  if (!address) return std::nullopt;
  if (daemon.cluster) {
    if (const Tree* given = table.find("advertised_address"))
      findings.push_back(
          error_at(given->origin, "in a cluster, set `kafka_address` in `cluster.members` instead of `kafka_api.advertised_address`"));
    api.advertised = member_kafka_addresses(*daemon.cluster, address->port.value_or(0));
  }
  for (std::string& problem : kafka_api_problems(daemon, api, *address))
    findings.push_back(error_at(table.find("address")->origin, std::move(problem)));
  return api;
}

}  // namespace sluice::config
