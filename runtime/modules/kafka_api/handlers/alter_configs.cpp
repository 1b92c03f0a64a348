// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <mutex>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/api/http/topic_changes.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/handlers/topic_admin.hpp"
#include "runtime/modules/kafka_api/handlers/topic_configs.hpp"
#include "runtime/modules/kafka_api/protocol/messages/alter_configs.hpp"
#include "runtime/modules/kafka_api/protocol/messages/incremental_alter_configs.hpp"

namespace sluice::kafka_api {
namespace {

enum class ConfigOperation : std::int8_t { kSet, kDelete, kAppend, kSubtract };

using ConfigChange = IncrementalAlterConfigsRequest::AlterConfigsResource::AlterableConfig;

bool lacks_value(const ConfigChange& change) {
  return !change.value && static_cast<ConfigOperation>(change.config_operation) != ConfigOperation::kDelete;
}

bool lacks_value(const AlterConfigsRequest::AlterConfigsResource::AlterableConfig& config) {
  return !config.value;
}

// As in Kafka, these errors take precedence over an unknown topic and over an invalid value of any config.
template <typename Resource>
Outcome<void> check_config_list(const Resource& resource) {
  std::set<std::string_view> names;
  for (const auto& config : resource.configs) {
    if (!names.insert(config.name).second) return refuse(ErrorCode::kInvalidRequest, "the request names a config twice");
    if (lacks_value(config))
      return refuse(ErrorCode::kInvalidRequest, fmt::format("the topic config `{}` is null", clean_text(config.name, 100)));
  }
  return {};
}

// `change` has passed check_config_list().
Outcome<void> change_config(const Broker& broker, client::TopicOptions& options, const ConfigChange& change) {
  const auto operation = static_cast<ConfigOperation>(change.config_operation);
  if (operation == ConfigOperation::kDelete) {
    metadata::reset_kafka_config(options, change.name, defaults_for(broker, options));
    return {};
  }
  const std::string shown = clean_text(change.name, 100);
  if (operation == ConfigOperation::kSet) return set_config(options, change.name, *change.value);
  if (operation != ConfigOperation::kAppend && operation != ConfigOperation::kSubtract)
    return refuse(ErrorCode::kInvalidRequest, fmt::format("the operation {} is unknown", change.config_operation));
  const metadata::KafkaConfig* config = metadata::find_kafka_config(change.name);
  if (config == nullptr || config->type != metadata::KafkaConfigType::kList)
    return refuse(ErrorCode::kInvalidConfig, fmt::format("the topic config `{}` is not a list", shown));
  if (change.value->size() > metadata::kKafkaConfigsBytesMax)
    return refuse(ErrorCode::kInvalidConfig, fmt::format("the value for the topic config `{}` is too long", shown));
  std::vector<std::string> items = metadata::split_kafka_list(metadata::kafka_config_value(options, *config));
  for (std::string& item : metadata::split_kafka_list(*change.value)) {
    const auto found = std::ranges::find(items, item);
    if (found == items.end()) {
      if (operation == ConfigOperation::kAppend) items.push_back(std::move(item));
    } else if (operation == ConfigOperation::kSubtract) {
      items.erase(found);
    }
  }
  return set_config(options, change.name, fmt::to_string(fmt::join(items, ",")));
}

Outcome<void> edit_options(const Broker& broker, client::TopicOptions& options,
                           const IncrementalAlterConfigsRequest::AlterConfigsResource& resource) {
  for (const ConfigChange& change : resource.configs) {
    if (auto changed = change_config(broker, options, change); !changed) return changed;
  }
  return {};
}

// The request replaces all configs.
Outcome<void> edit_options(const Broker& broker, client::TopicOptions& options, const AlterConfigsRequest::AlterConfigsResource& resource) {
  const client::TopicOptions defaults = defaults_for(broker, options);
  for (const metadata::KafkaConfig& config : metadata::kafka_configs()) {
    // A size that Sluice's own commands set stays, as does any size below feature level 3.
    if (config.name == "segment.bytes" && !options.kafka_configs.contains(config.name)) continue;
    metadata::reset_kafka_config(options, config.name, defaults);
  }
  for (const auto& config : resource.configs) {
    if (auto set = change_config(broker, options, {.name = config.name, .value = config.value}); !set) return set;
  }
  return {};
}

// The sync mode is fixed at creation. Syncing every batch satisfies any `flush.messages`, and a reset promises nothing.
Outcome<void> keep_sync_mode(const client::TopicOptions& current, client::TopicOptions& options) {
  if (options.enforce_fsync && !current.enforce_fsync && options.kafka_configs.contains("flush.messages"))
    return refuse(ErrorCode::kInvalidConfig, "the topic config `flush.messages` can be 1 only in a topic that was created with it");
  options.enforce_fsync = current.enforce_fsync;
  return {};
}

template <typename Request, typename Resource>
Outcome<void> alter_resource(const Broker& broker, const Call<Request>& call, const TopicSet& topics, const Resource& resource) {
  if (resource.resource_type != kTopicResource)
    return refuse(ErrorCode::kInvalidRequest, "only topic configs can be changed; the broker's settings are in sluice.toml");
  if (auto checked = check_config_list(resource); !checked) return checked;
  if (resource.resource_name.empty()) return refuse(ErrorCode::kInvalidRequest, "the request names no topic");
  const auto topic = find_topic(topics, *call.caller, http::Role::kAdmin, resource.resource_name);
  if (!topic) return std::unexpected(topic.error());
  if (broker.stop.stop_requested()) return refuse(ErrorCode::kRequestTimedOut, "the node is stopping");
  const auto current = broker.client.describe_topic((*topic)->stored.name);
  if (!current) return std::unexpected(to_admin_refusal(current.error()));
  client::TopicOptions options = current->options;
  if (auto edited = edit_options(broker, options, resource); !edited) return edited;
  if (auto kept = keep_sync_mode(current->options, options); !kept) return kept;
  if (const auto valid = metadata::check_kafka_configs(options); !valid) return refuse(ErrorCode::kInvalidConfig, valid.error().message());
  // MirrorMaker repeats its request every few minutes, and a change would cancel a running compaction pass.
  if (call.request.validate_only || options == current->options) return {};
  const auto changed = broker.client.configure_topic(current->name, options, current->options);
  if (!changed) return std::unexpected(to_admin_refusal(changed.error()));
  log_unmet_configs(broker, *changed, options, current->options);
  if (options.cleanup != current->options.cleanup) http::log_moved_keys(*changed);
  return {};
}

template <typename Request>
void add_config_changes(Dispatcher& dispatcher, Broker& broker, const std::shared_ptr<std::mutex>& one_at_a_time) {
  add_blocking<Request>(dispatcher, broker, [&broker, one_at_a_time](const Call<Request>& call, const TopicSet& topics) {
    const std::lock_guard lock(*one_at_a_time);
    std::map<std::pair<std::int8_t, std::string_view>, int> mentions;
    for (const auto& resource : call.request.resources) ++mentions[{resource.resource_type, resource.resource_name}];
    typename Request::Response response;
    for (const auto& resource : call.request.resources) {
      const Outcome<void> outcome = mentions[{resource.resource_type, resource.resource_name}] == 1
                                        ? alter_resource(broker, call, topics, resource)
                                        : refuse(ErrorCode::kInvalidRequest, "the request names the resource twice");
      set_outcome(response.responses.emplace_back(ErrorCode::kNone, std::nullopt, resource.resource_type, resource.resource_name), outcome);
      if (!call.request.validate_only) audit(*call.caller, Request::kApi.name, resource.resource_name, outcome);
    }
    return response;
  });
}

}  // namespace

void add_alter_configs(Dispatcher& dispatcher, Broker& broker) {
  const auto one_at_a_time = std::make_shared<std::mutex>();  // APPEND and SUBTRACT read the value that they replace
  add_config_changes<AlterConfigsRequest>(dispatcher, broker, one_at_a_time);
  add_config_changes<IncrementalAlterConfigsRequest>(dispatcher, broker, one_at_a_time);
}

}  // namespace sluice::kafka_api
