// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/kafka_service.hpp"

#include <boost/json.hpp>

#include "core/node/cluster/cluster.hpp"
#include "core/node/node.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/base/cpu_count.hpp"
#include "runtime/base/host_port.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/config/keys/kafka_api_schema.hpp"
#include "runtime/modules/kafka_api/groups/admin/group_routes.hpp"
#include "runtime/modules/kafka_api/groups/coordinator.hpp"
#include "runtime/modules/kafka_api/import/routes/import_routes.hpp"
#include "runtime/modules/kafka_api/listener.hpp"

namespace sluice::app {
namespace {

constexpr std::size_t kKafkaThreadsMax = 8;

kafka_api::Endpoint kafka_endpoint_of(std::string_view text) {
  const HostPort address = split_host_port(text).value_or(HostPort{});
  const std::string_view host = address.host.starts_with('[') ? address.host.substr(1, address.host.size() - 2) : address.host;
  return {std::string(host), address.port.value_or(0)};
}

kafka_api::Port kafka_port_of(const config::KafkaListenerConfig& listener) {
  kafka_api::Port port{.name = listener.name,
                       .address = listener.address,
                       .advertised = {},
                       .tls = listener.tls,
                       .accepts_login = listener.accepts_login,
                       .anonymous_role = http::parse_role(listener.anonymous_role)};
  for (const std::string& text : listener.advertised) port.advertised.push_back(kafka_endpoint_of(text));
  return port;
}

void log_kafka_port(const config::KafkaListenerConfig& listener, std::uint16_t number, bool has_keys) {
  logging::Logger().info("serving Kafka clients on port {}{}{}{}{}", number,
                         listener.name.empty() ? "" : " as the listener " + listener.name, listener.tls ? " (TLS)" : "",
                         has_keys && listener.accepts_login ? " (SASL)" : "",
                         listener.anonymous_role.empty() ? "" : " (anonymous as " + listener.anonymous_role + ")");
}

// The catalog of a new member starts at the first feature level, and gets the cluster's from the log.
bool needs_feature_upgrade(node::Node& member) {
  if (member.cluster() == nullptr) return true;
  const node::ClusterStatus status = member.cluster()->status();
  const node::MemberStatus& self = status.members[status.self];
  return self.caught_up && self.levels.required < metadata::FeatureLevel::kNegotiated;
}

}  // namespace

KafkaService::KafkaService(const ServiceContext& context) : context_(context) {
  if (!context.log) return;
  // Consumers cannot use their groups while the listener is off, so the offsets do not expire then.
  const auto retention = context.config.kafka_api ? context.config.kafka_api->offsets_retention : metadata::kRetentionAgeMax;
  groups_ = std::make_unique<kafka_api::GroupCoordinator>(context.log->client, context.log->leader,
                                                          kafka_api::GroupLimits{.offsets_retention = retention});
}

KafkaService::~KafkaService() = default;

void KafkaService::add_routes(http::Api& /*api*/, http::Router& router) {
  if (const auto& log = context_.log) {
    kafka_api::add_group_routes(router, *groups_, log->client);
    add_import_routes(router, log->node, log->client, log->leader, *groups_);
  }
  router.for_each_route([&](http::Route& route) {
    const bool is_metrics = route.pattern == "/metrics";
    if (!is_metrics && route.pattern != "/api/v1/nodes") return;
    route.handler = [this, is_metrics, inner = std::move(route.handler)](const http::Request& request) {
      http::Response response = inner(request);
      if (response.status != 200) return response;
      const std::lock_guard lock(mutex_);
      if (!is_metrics) add_listeners(response);
      if (is_metrics && listener_) response.body += listener_->metrics();
      return response;
    };
  });
}

void KafkaService::add_listeners(http::Response& nodes) const {
  const config::DaemonConfig& config = context_.config;
  boost::json::array rows;
  const bool has_keys = credentials_.keys.has_value();
  for (std::size_t i = 0; listener_ && i < config.kafka_api->listeners.size(); ++i) {
    const config::KafkaListenerConfig& listener = config.kafka_api->listeners[i];
    const std::string& advertised = config::own_advertised_address(config, listener);
    const http::Role role = kafka_port_of(listener).role_without_login(has_keys);
    rows.push_back(boost::json::object{
        {"name", listener.name.empty() ? "default" : listener.name},
        {"address", fmt::format("{}:{}", listener.address.substr(0, listener.address.rfind(':')), listener_->port_number(i))},
        {"advertised_address", advertised.empty() ? boost::json::value() : boost::json::value(advertised)},
        {"tls", listener.tls},
        {"sasl", has_keys && listener.accepts_login},
        {"anonymous_role", role == http::Role::kAnonymous ? boost::json::value() : boost::json::value(to_string(role))}});
  }
  boost::json::value body = boost::json::parse(nodes.body);
  body.at("nodes").at(0).as_object()["kafka_listeners"] = std::move(rows);
  nodes = http::json_response(body);
}

Result<std::uint16_t> KafkaService::start(http::Api& /*api*/, http::Router& router, const placement::Placer& /*placer*/) {
  const config::DaemonConfig& config = context_.config;
  if (!config.kafka_api || !context_.log) return 0;
  const config::KafkaApiConfig& api = *config.kafka_api;
  const std::lock_guard lock(mutex_);
  kafka_api::Listener::Options options{.connections_max = api.connections_max,
                                       .files = &context_.log->node.files(),
                                       .threads = std::min<std::size_t>(usable_cpus(), kKafkaThreadsMax),
                                       .broker = {.auto_create_topics = api.auto_create_topics,
                                                  .default_partitions = api.default_partitions,
                                                  .default_retention = api.default_retention},
                                       .credentials = credentials_,
                                       .router = router,
                                       .needs_upgrade = [this] { return needs_feature_upgrade(context_.log->node); },
                                       .sink_groups = sink_groups_};
  for (const config::KafkaListenerConfig& listener : api.listeners) options.ports.push_back(kafka_port_of(listener));
  SLUICE_TRY(listener_, kafka_api::Listener::start(std::move(options), context_.log->client, context_.log->leader, *groups_));
  for (std::size_t i = 0; i < api.listeners.size(); ++i)
    log_kafka_port(api.listeners[i], listener_->port_number(i), credentials_.keys.has_value());
  if (credentials_.certificate) {
    for (const std::string& warning : kafka_certificate_warnings(config, *credentials_.certificate)) logging::Logger().warn("{}", warning);
  }
  if (!api.listeners.front().name.empty()) return 0;
  return listener_->port_number(0);
}

void KafkaService::stop() {
  std::unique_lock lock(mutex_);
  const std::unique_ptr<kafka_api::Listener> stopping = std::move(listener_);
  lock.unlock();
}

void KafkaService::release_log() {
  if (groups_) groups_->request_stop();
}

void KafkaService::set_credentials(const http::Credentials& credentials) {
  const std::lock_guard lock(mutex_);
  credentials_ = credentials;
  if (listener_) listener_->replace_credentials(credentials);
}

std::vector<std::string> kafka_certificate_warnings(const config::DaemonConfig& config, const http::Certificate& certificate) {
  std::vector<std::string> warnings;
  if (!config.kafka_api) return warnings;
  for (const config::KafkaListenerConfig& listener : config.kafka_api->listeners) {
    const std::string host = kafka_endpoint_of(config::own_advertised_address(config, listener)).host;
    if (!listener.tls || host.empty() || certificate.covers(host) || certificate.covers_address(host)) continue;
    warnings.push_back(
        fmt::format("Kafka clients are sent to `{}`, which is not in the certificate, so they cannot verify it; add it there, or set {}",
                    host, config::advertised_address_key(config, listener)));
  }
  return warnings;
}

}  // namespace sluice::app
