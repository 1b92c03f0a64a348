// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/connect_service.hpp"

#include <fmt/format.h>

#include "runtime/app/daemon/services.hpp"
#include "runtime/base/files.hpp"
#include "runtime/config/keys/foreign_api_schema.hpp"
#include "runtime/modules/connect/rest/offsets.hpp"
#include "runtime/modules/connect/rest/posted_hints.hpp"
#include "runtime/modules/connect/rest/routes.hpp"
#include "runtime/modules/kafka_api/handlers/cluster_id.hpp"
#include "runtime/modules/kafka_api/kafka_service.hpp"

namespace sluice::app {
namespace {

Result<connect::Properties> connect_worker_properties(const config::DaemonConfig& config) {
  connect::Properties worker = connect::worker_from_variables(config::process_environment());
  const std::string name = config::foreign_api_setting(config, "connect_api.worker");
  if (name.empty()) return worker;
  const auto text = files::read(config.file.parent_path() / name, connect::kConfigBytesMax);
  const auto file = text ? connect::read_worker(*text) : std::unexpected(text.error().message());
  if (!file) return fail(config::Errc::kInvalid, fmt::format("`connect_api.worker`: {}: {}", name, file.error()));
  worker.insert(file->begin(), file->end());
  return worker;
}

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
  SLUICE_TRY(connect::Properties worker, connect_worker_properties(config));
  connectors_ =
      std::make_unique<connect::Connectors>(connect::Connectors::Options{api.definition_service, api.store, router, std::move(worker)});
  connect::WorkerInfo info{
      .version = api.version,
      .cluster_id = kafka_api::cluster_id_text(context_.cluster_id),
      .address = [this, host = address.substr(0, address.rfind(':'))] { return fmt::format("{}:{}", host, listener_.port()); },
      .is_started = [&api] { return api.started.load(); }};
  return listener_.start(config, address, "Kafka Connect's API", connect::make_router(*connectors_, std::move(info)),
                         connect::translate_problem);
}

}  // namespace sluice::app
