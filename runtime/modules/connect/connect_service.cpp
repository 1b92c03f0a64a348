// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/connect_service.hpp"

#include <fmt/format.h>

#include "runtime/app/daemon/services.hpp"
#include "runtime/config/keys/foreign_api_schema.hpp"
#include "runtime/modules/connect/rest/forwarding.hpp"
#include "runtime/modules/connect/rest/offsets.hpp"
#include "runtime/modules/connect/rest/posted_hints.hpp"
#include "runtime/modules/connect/rest/routes.hpp"
#include "runtime/modules/kafka_api/handlers/cluster_id.hpp"
#include "runtime/modules/kafka_api/kafka_service.hpp"

namespace sluice::app {
namespace {

// Empty unless the entry is a sink of Connect's API.
std::string connect_group_id(const definitions::Entry& entry) {
  const auto submitted = connect::decode_submitted(entry.note);
  return submitted && !submitted->is_source ? std::string(connect::kSinkGroupPrefix) + submitted->name : std::string();
}

// The groups `connect-NAME` of the sinks that were created through Connect's API, on any node. `definitions` outlives the result.
kafka_api::SinkGroups connect_sink_groups(const definitions::Service& definitions) {
  const auto ids = [&definitions] {
    std::vector<std::string> found;
    const auto loaded = definitions.loaded();
    for (const auto& [key, entry] : loaded->entries) {
      if (std::string id = connect_group_id(entry); !id.empty()) found.push_back(std::move(id));
    }
    return found;
  };
  const auto sink_of = [&definitions](std::string_view id) -> std::optional<std::string> {
    if (!id.starts_with(connect::kSinkGroupPrefix)) return std::nullopt;
    const auto loaded = definitions.loaded();
    const auto entry = loaded->entries.find(connect::connector_key(id.substr(connect::kSinkGroupPrefix.size())));
    if (entry == loaded->entries.end() || connect_group_id(entry->second) != id) return std::nullopt;
    return entry->first;
  };
  return {.ids = ids, .sink_of = sink_of};
}

}  // namespace

ConnectService::ConnectService(const ServiceContext& context) : context_(context) {}

ConnectService::~ConnectService() = default;

void ConnectService::add_routes(http::Api& api, http::Router& router) {
  connect::translate_hints(router, api.definition_service);
  context_.services.find<KafkaService>()->set_sink_groups(connect_sink_groups(api.definition_service));
}

Result<std::uint16_t> ConnectService::start(http::Api& api, http::Router& router, const placement::Placer& /*placer*/) {
  const config::DaemonConfig& config = context_.config;
  const std::string address = config::foreign_api_setting(config, "connect_api.address");
  if (address.empty()) return 0;
  SLUICE_TRY(connect::Properties worker, connect::configured_worker(config));
  connectors_ = std::make_unique<connect::Connectors>(
      connect::Connectors::Options{api.definition_service, api.store, api.plugins, router, std::move(worker)});
  connect::WorkerInfo info{
      .version = api.version,
      .cluster_id = kafka_api::cluster_id_text(context_.cluster_id),
      .address = [this, host = address.substr(0, address.rfind(':'))] { return fmt::format("{}:{}", host, listener_.port()); },
      .is_started = [&api] { return api.started.load(); }};
  http::Router routes = connect::make_router(*connectors_, std::move(info));
  if (std::string url = config::connect_worker_url(config); !url.empty()) connect::add_forwarding(routes, *connectors_, std::move(url));
  return listener_.start(config, "connect_api", "Kafka Connect's API", std::move(routes), connect::translate_problem);
}

}  // namespace sluice::app
