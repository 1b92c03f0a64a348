// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/kafka_service.hpp"

#include "runtime/api/kafka/listener.hpp"
#include "runtime/base/cpu_count.hpp"
#include "runtime/base/host_port.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::app {
namespace {

constexpr std::size_t kKafkaThreadsMax = 8;

kafka_api::BrokerOptions broker_options_of(const config::KafkaApiConfig& api) {
  kafka_api::BrokerOptions out{
      .advertised = {}, .auto_create_topics = api.auto_create_topics, .default_partitions = api.default_partitions};
  for (const std::string& text : api.advertised) {
    const HostPort address = split_host_port(text).value_or(HostPort{});
    const std::string_view host = address.host.starts_with('[') ? address.host.substr(1, address.host.size() - 2) : address.host;
    out.advertised.push_back({std::string(host), address.port.value_or(0)});
  }
  return out;
}

}  // namespace

KafkaService::KafkaService() = default;

KafkaService::~KafkaService() = default;

Result<std::uint16_t> KafkaService::start(const config::DaemonConfig& config, client::Client& client, client::LeaderClient& log,
                                          kafka_api::GroupCoordinator& groups, http::Router& router) {
  if (!config.kafka_api) return 0;
  const std::lock_guard lock(mutex_);
  SLUICE_TRY(listener_, kafka_api::Listener::start({.address = config.kafka_api->address,
                                                    .tls = config.kafka_api->tls,
                                                    .connections_max = config.kafka_api->connections_max,
                                                    .threads = std::min<std::size_t>(usable_cpus(), kKafkaThreadsMax),
                                                    .broker = broker_options_of(*config.kafka_api),
                                                    .credentials = credentials_,
                                                    .router = router},
                                                   client, log, groups));
  router.for_each_route([this](http::Route& route) {
    if (route.pattern != "/metrics") return;
    route.handler = [this, inner = std::move(route.handler)](const http::Request& request) {
      http::Response response = inner(request);
      const std::lock_guard metrics_lock(mutex_);
      if (listener_ && response.status == 200) response.body += listener_->metrics();
      return response;
    };
  });
  logging::Logger().info("serving Kafka clients on port {}{}{}", listener_->port(), config.kafka_api->tls ? " (TLS)" : "",
                         credentials_.keys ? " (SASL)" : "");
  return listener_->port();
}

void KafkaService::stop() {
  std::unique_lock lock(mutex_);
  const std::unique_ptr<kafka_api::Listener> stopping = std::move(listener_);
  lock.unlock();
}

void KafkaService::set_credentials(const http::Credentials& credentials) {
  const std::lock_guard lock(mutex_);
  credentials_ = credentials;
  if (listener_) listener_->replace_credentials(credentials);
}

}  // namespace sluice::app
