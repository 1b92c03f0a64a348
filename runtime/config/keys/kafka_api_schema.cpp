// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/kafka_api_schema.hpp"

#include <algorithm>
#include <set>
#include <span>

#include <fmt/format.h>
#include <sluice/duration.hpp>

#include "runtime/base/host_port.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/keys/cluster_schema.hpp"
#include "runtime/config/keys/foreign_api_schema.hpp"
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

constexpr std::string_view kDefaultListener = "default";

std::vector<Schema> kafka_listener_keys() {
  return {{.name = "address",
           .description = "`host:port` to listen on. A non-loopback address requires TLS and `http.api_keys`, or `anonymous_role`, or "
                          "`allow_plaintext_login`. Port 0 takes any free port, which is written to `<data_dir>/kafka.port`.",
           .judge = validate_http_address},
          {.name = "advertised_address",
           .description = "`host:port` that clients are told to connect to. A cluster uses `kafka_address` in `cluster.members` instead. "
                          "With TLS, the default is the SNI name if the certificate has it.",
           .default_note = "the address that the client connected to",
           .judge = validate_advertised_address},
          {.name = "tls",
           .kind = Kind::kBool,
           .description = "Use TLS, with the certificate in `http.tls`.",
           .default_note = "true if `http.tls` is set"},
          anonymous_role_schema(),
          {.name = "allow_plaintext_login",
           .kind = Kind::kBool,
           .description = "Accept API keys without TLS on a non-loopback address. Anyone who can watch the network learns them.",
           .default_toml = "false"}};
}

Schema named_listeners_schema() {
  Schema listener{.kind = Kind::kTable, .members = kafka_listener_keys()};
  listener.members.front().description = "`host:port` to listen on.";
  listener.members.front().is_required = true;
  return {.name = "listeners",
          .kind = Kind::kMap,
          .description =
              "More [listeners](kafka-api.md#listeners), as `[kafka_api.listeners.NAME]`. Each has its own `address`, "
              "`advertised_address`, `tls`, `anonymous_role` and `allow_plaintext_login`, and inherits none of them.",
          .minimum = 0,
          .maximum = 16,
          .members = {std::move(listener)}};
}

std::string listener_path(std::string_view name) {
  return name.empty() ? "kafka_api" : member_path("kafka_api.listeners", name);
}

bool ports_collide(std::string_view one, std::string_view other) {
  const auto a = split_host_port(one);
  const auto b = split_host_port(other);
  if (!a || !b || a->port != b->port || a->port == 0) return false;
  const auto includes = [](std::string_view outer, std::string_view inner) {
    return outer == inner || outer == (inner.starts_with('[') ? "[::]" : "0.0.0.0") || (outer == "localhost" && inner == "127.0.0.1");
  };
  return includes(a->host, b->host) || includes(b->host, a->host);
}

class KafkaListenerReader {
 public:
  KafkaListenerReader(const DaemonConfig& daemon, const Tree& file, std::vector<Finding>& findings)
      : daemon_(daemon), file_(file), findings_(findings) {
    if (daemon.http.tcp) taken_.push_back(daemon.http.address);
    taken_.push_back(daemon.http.metrics_address);
    if (daemon.cluster) taken_.push_back(daemon.cluster->listen);
  }

  std::vector<KafkaListenerConfig> read() && {
    const Tree& table = *file_.find("kafka_api");
    const Tree* named = table.find("listeners");
    add("", table);
    if (named != nullptr) add_named(table, std::get<Tree::Table>(named->value));
    if (!listeners_.empty()) check_member_listeners(named);
    return std::move(listeners_);
  }

 private:
  void report(const Origin& origin, std::string message) { findings_.push_back(error_at(origin, std::move(message))); }

  [[nodiscard]] std::span<const Tree> members() const {
    if (!daemon_.cluster) return {};
    return std::get<Tree::Array>(file_.find("cluster")->find("members")->value);
  }

  void add_named(const Tree& table, const Tree::Table& named) {
    for (const Schema& key : kafka_listener_keys()) {
      const Tree* given = table.find(key.name);
      if (!listeners_.empty() || named.empty() || given == nullptr || given->origin == Origin{}) continue;
      report(given->origin, fmt::format("`kafka_api.{}` applies only to `kafka_api.address`; set it in each listener's table", key.name));
    }
    for (const TreeMember& member : named) {
      if (is_connector_key(member.key) && member.key != kDefaultListener) {
        add(member.key, member.value);
      } else {
        report(member.key_origin, fmt::format("`{}` needs another name: use lower-case letters, digits and `_`, and not `default`",
                                              listener_path(member.key)));
      }
    }
  }

  void add(const std::string& name, const Tree& table) {
    KafkaListenerConfig listener{.name = name,
                                 .address = string_at(table, "address"),
                                 .advertised = {string_at(table, "advertised_address")},
                                 .tls = kafka_api_value<bool>(table, "tls").value_or(daemon_.http.tls.has_value()),
                                 .anonymous_role = string_at(table, "anonymous_role")};
    const auto address = split_host_port(listener.address);
    if (!address) return;
    listener.accepts_login =
        listener.tls || is_loopback(address->host) || kafka_api_value<bool>(table, "allow_plaintext_login").value_or(false);
    if (daemon_.cluster) {
      if (const Tree* given = table.find("advertised_address")) {
        report(given->origin, fmt::format("in a cluster, set {} instead of `{}.advertised_address`",
                                          advertised_address_key(daemon_, listener), listener_path(name)));
      }
      listener.advertised = member_addresses(name, address->port.value_or(0));
    }
    for (std::string& problem : problems_of(listener, *address)) report(table.find("address")->origin, std::move(problem));
    taken_.push_back(listener.address);
    listeners_.push_back(std::move(listener));
  }

  [[nodiscard]] std::vector<std::string> member_addresses(const std::string& listener, std::uint16_t port) const {
    std::vector<std::string> out;
    for (const Tree& member : members()) {
      const Tree* named = member.find("kafka_addresses");
      std::string given = listener.empty() ? string_at(member, "kafka_address") : "";
      if (!listener.empty() && named != nullptr) given = string_at(*named, listener);
      const std::string address = string_at(member, "address");
      out.push_back(given.empty() ? fmt::format("{}:{}", address.substr(0, address.rfind(':')), port) : given);
    }
    return out;
  }

  [[nodiscard]] std::vector<std::string> problems_of(const KafkaListenerConfig& listener, const HostPort& address) const {
    const std::string path = listener_path(listener.name);
    std::vector<std::string> problems;
    if (daemon_.kafka && listeners_.empty())
      problems.emplace_back("[kafka_api] cannot be used on the Kafka back end; connect the clients to its brokers");
    if (listener.tls && !daemon_.http.tls) problems.push_back(fmt::format("`{}.tls` requires a certificate in [http.tls]", path));
    if (!is_loopback(address.host) && listener.anonymous_role.empty() && (!listener.accepts_login || daemon_.http.api_keys.empty())) {
      problems.push_back(fmt::format(
          "`{0}.address` is `{1}`, which other machines could reach without TLS or SASL; add [http.tls] and "
          "[[http.api_keys]] and leave `{0}.tls` on, or use a loopback address. On a trusted network, set "
          "`{0}.anonymous_role` to serve clients without a login, or `{0}.allow_plaintext_login` to accept API keys without TLS",
          path, listener.address));
    }
    if (std::ranges::any_of(taken_, [&](const std::string& other) { return ports_collide(listener.address, other); }))
      problems.push_back(fmt::format("`{}.address` needs a port of its own", path));
    if (!daemon_.cluster) return problems;
    if (address.port == 0) problems.push_back(fmt::format("`{}.address` needs a fixed port in a cluster", path));
    if (std::set(listener.advertised.begin(), listener.advertised.end()).size() != listener.advertised.size()) {
      problems.push_back(
          fmt::format("two cluster members have the same address for Kafka clients; set {}", advertised_address_key(daemon_, listener)));
    }
    return problems;
  }

  // A misspelt name would send clients to the default address.
  void check_member_listeners(const Tree* named) {
    for (const Tree& member : members()) {
      const Tree* addresses = member.find("kafka_addresses");
      if (addresses == nullptr) continue;
      for (const TreeMember& entry : std::get<Tree::Table>(addresses->value)) {
        if (named != nullptr && named->find(entry.key) != nullptr) continue;
        report(entry.key_origin, fmt::format("`{}` is for a listener that does not exist; add [{}], or use `kafka_address` for [kafka_api]",
                                             member_path("kafka_addresses", entry.key), listener_path(entry.key)));
      }
    }
  }

  const DaemonConfig& daemon_;
  const Tree& file_;
  std::vector<Finding>& findings_;
  std::vector<std::string> taken_;  // the addresses that the daemon listens on
  std::vector<KafkaListenerConfig> listeners_;
};

}  // namespace

Schema kafka_api_schema() {
  Schema schema{
      .name = "kafka_api",
      .kind = Kind::kTable,
      .description = "The listeners for Kafka clients, which are off without `address` or `listeners`. See [Kafka API](kafka-api.md).",
      .members = {
          named_listeners_schema(),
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
          {.name = "default_retention",
           .kind = Kind::kDuration,
           .description =
               "`retention.ms` of a topic that a client creates without one. Kafka's default is `7d`. Existing topics do not change.",
           .default_note = "unlimited",
           .minimum = metadata::kRetentionAgeMin.count(),
           .maximum = metadata::kRetentionAgeMax.count()},
          {.name = "max_connections",
           .kind = Kind::kInteger,
           .description = "Maximum number of open connections, on all listeners together. The limit of open files can lower it: allow 512, "
                          "two for each partition and one for each connection.",
           .default_toml = "4096",
           .minimum = 1,
           .maximum = 1'000'000},
          {.name = "offsets_retention",
           .kind = Kind::kDuration,
           .description = "How long a [consumer group](kafka-api.md#consumer-groups) without members or commits keeps its offsets. None "
                          "expires while the listener is off, or within 10 minutes of a restart or failover.",
           .default_toml = "\"7d\"",
           .minimum = std::chrono::milliseconds(std::chrono::hours(1)).count(),
           .maximum = metadata::kRetentionAgeMax.count()},
      }};
  const std::vector<Schema> own = kafka_listener_keys();
  schema.members.insert(schema.members.begin(), own.begin(), own.end());
  return schema;
}

std::optional<KafkaApiConfig> read_kafka_api(const DaemonConfig& daemon, const Tree& file, std::vector<Finding>& findings) {
  const Tree& table = *file.find("kafka_api");
  KafkaApiConfig api{
      .listeners = KafkaListenerReader(daemon, file, findings).read(),
      .auto_create_topics = kafka_api_value<bool>(table, "auto_create_topics").value_or(true),
      .default_partitions = static_cast<std::uint32_t>(kafka_api_value<std::int64_t>(table, "default_partitions").value_or(1)),
      .connections_max = static_cast<std::uint32_t>(kafka_api_value<std::int64_t>(table, "max_connections").value_or(1)),
      .offsets_retention = parse_duration(string_at(table, "offsets_retention")).value_or(std::chrono::days(7)),
      .default_retention = parse_duration(string_at(table, "default_retention"))};
  if (api.listeners.empty()) return std::nullopt;
  return api;
}

bool serves_tls(const DaemonConfig& daemon) {
  if (!daemon.http.tls) return false;
  if (foreign_api_uses_tls(daemon, "registry_api") || foreign_api_uses_tls(daemon, "connect_api")) return true;
  return daemon.http.tcp || (daemon.kafka_api && std::ranges::any_of(daemon.kafka_api->listeners, &KafkaListenerConfig::tls));
}

const std::string& own_advertised_address(const DaemonConfig& daemon, const KafkaListenerConfig& listener) {
  for (std::size_t i = 0; daemon.cluster && i < daemon.cluster->members.size(); ++i) {
    if (daemon.cluster->members[i].name == daemon.cluster->node) return listener.advertised.at(i);
  }
  return listener.advertised.front();
}

std::string advertised_address_key(const DaemonConfig& daemon, const KafkaListenerConfig& listener) {
  if (!daemon.cluster) return fmt::format("`{}.advertised_address`", listener_path(listener.name));
  return fmt::format("`{}` in each of `cluster.members`", listener.name.empty() ? "kafka_address" : "kafka_addresses." + listener.name);
}

}  // namespace sluice::config
