// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <mutex>

#include "runtime/api/http/topics/topic_changes.hpp"
#include "runtime/api/kafka/handlers/handlers.hpp"
#include "runtime/api/kafka/handlers/topic_admin.hpp"
#include "runtime/api/kafka/handlers/topic_configs.hpp"
#include "runtime/api/kafka/protocol/messages/alter_configs.hpp"
#include "runtime/api/kafka/protocol/messages/incremental_alter_configs.hpp"

namespace sluice::kafka_api {
namespace {

enum class ConfigOperation : std::int8_t { kSet, kDelete, kAppend, kSubtract };

// The request replaces all configs that can change.
Outcome<void> edit_options(client::TopicOptions& options, const AlterConfigsRequest::AlterConfigsResource& resource) {
  for (const ConfigValue& config : describe_configs(options)) {
    if (config.read_only) continue;
    if (auto reset = set_config(options, config.name, std::nullopt); !reset) return reset;
  }
  for (const auto& config : resource.configs) {
    if (auto set = set_config(options, config.name, config.value); !set) return set;
  }
  return {};
}

Outcome<std::optional<std::string>> new_config_value(const client::TopicOptions& options,
                                                     const IncrementalAlterConfigsRequest::AlterConfigsResource::AlterableConfig& config) {
  const auto operation = static_cast<ConfigOperation>(config.config_operation);
  if (operation == ConfigOperation::kDelete) return std::nullopt;
  if (!config.value) return refuse(ErrorCode::kInvalidRequest, "the operation needs a value");
  if (operation == ConfigOperation::kSet) return config.value;
  if (config.name != "cleanup.policy" || (operation != ConfigOperation::kAppend && operation != ConfigOperation::kSubtract))
    return refuse(ErrorCode::kInvalidConfig, "only cleanup.policy is a list");
  const std::string_view current = to_string(options.cleanup);
  if (operation == ConfigOperation::kAppend) return fmt::format("{},{}", current, *config.value);
  for (const std::string_view policy : {"compact", "delete"}) {
    if (current.contains(policy) && !config.value->contains(policy))
      return std::string(config.value->contains(policy == "compact" ? "delete" : "compact") ? policy : current);
  }
  return refuse(ErrorCode::kInvalidConfig, "cleanup.policy cannot be empty");
}

Outcome<void> edit_options(client::TopicOptions& options, const IncrementalAlterConfigsRequest::AlterConfigsResource& resource) {
  for (const auto& config : resource.configs) {
    auto set = and_then(new_config_value(options, config), [&](const auto& value) { return set_config(options, config.name, value); });
    if (!set) return set;
  }
  return {};
}

template <typename Request, typename Resource>
Outcome<void> alter_resource(const Broker& broker, const Call<Request>& call, const TopicSet& topics, const Resource& resource) {
  if (resource.resource_type != kTopicResource)
    return refuse(ErrorCode::kInvalidRequest, "only topic configs can be changed; the broker's settings are in sluice.toml");
  const auto topic = find_topic(topics, *call.caller, http::Role::kAdmin, resource.resource_name);
  if (!topic) return std::unexpected(topic.error());
  if (broker.stop.stop_requested()) return refuse(ErrorCode::kRequestTimedOut, "the node is stopping");
  const auto current = broker.client.describe_topic((*topic)->stored.name);
  if (!current) return std::unexpected(to_admin_refusal(current.error()));
  client::TopicOptions options = current->options;
  if (auto edited = edit_options(options, resource); !edited) return edited;
  auto valid = metadata::validate(options);
  if (valid) valid = metadata::check_changeable(current->options, options);
  if (valid) valid = http::check_compaction_may_start(*current, options);
  if (!valid) return refuse(ErrorCode::kInvalidConfig, valid.error().message());
  if (call.request.validate_only) return {};
  const auto changed = broker.client.configure_topic(current->name, options, current->options);
  if (!changed) return std::unexpected(to_admin_refusal(changed.error()));
  return {};
}

template <typename Request>
void add_config_changes(Dispatcher& dispatcher, Broker& broker, const std::shared_ptr<std::mutex>& one_at_a_time) {
  add_blocking<Request>(dispatcher, broker, [&broker, one_at_a_time](const Call<Request>& call, const TopicSet& topics) {
    const std::lock_guard lock(*one_at_a_time);
    typename Request::Response response;
    for (const auto& resource : call.request.resources) {
      const auto outcome = alter_resource(broker, call, topics, resource);
      set_outcome(response.responses.emplace_back(ErrorCode::kNone, std::nullopt, resource.resource_type, resource.resource_name), outcome);
      if (!call.request.validate_only) audit(*call.caller, Request::kApi.name, resource.resource_name, outcome);
    }
    return response;
  });
}

}  // namespace

void add_alter_configs(Dispatcher& dispatcher, Broker& broker) {
  const auto one_at_a_time = std::make_shared<std::mutex>();  // a change reads the options and then replaces all of them
  add_config_changes<AlterConfigsRequest>(dispatcher, broker, one_at_a_time);
  add_config_changes<IncrementalAlterConfigsRequest>(dispatcher, broker, one_at_a_time);
}

}  // namespace sluice::kafka_api
