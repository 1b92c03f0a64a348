// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/debezium/heartbeat.hpp"

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>

#include "connectors/lib/cdc/json_text.hpp"
#include "connectors/lib/debezium/field.hpp"

namespace sluice::debezium {
namespace {

constexpr const char* kHeartbeatCode = "debezium.heartbeat";

struct HeartbeatPart {
  std::string_view schema_name;
  std::string_view type;
  std::string_view field;
};

std::string heartbeat_json(const HeartbeatPart& part, std::string_view value, bool with_schema) {
  return cdc::json_text([&](JsonWriter& json) {
    if (with_schema) {
      json.begin_object().key("schema").begin_object().key("type").string("struct");
      json.key("fields").begin_array().raw(plain_field(part.type, part.field)).end_array().key("optional").boolean(false);
      json.key("name").string(fmt::format("io.debezium.connector.common.{}", part.schema_name)).key("version").number(1);
      json.end_object().key("payload");
    }
    json.begin_object().key(part.field).raw(value).end_object();
    if (with_schema) json.end_object();
  });
}

}  // namespace

bool Heartbeat::take_turn() {
  had_last_poll_ = !had_last_poll_ && settings_.debezium.heartbeat_interval > Duration(0) && context_.monotonic_ns() >= due_ns_;
  return had_last_poll_;
}

cdc::Event Heartbeat::beat(const std::function<void(const std::string&)>& execute) {
  const cdc::DebeziumSettings& options = settings_.debezium;
  if (!options.heartbeat_query.empty()) {
    try {
      execute(options.heartbeat_query);
      context_.clear_condition(kHeartbeatCode);
    } catch (const ConnectorError& error) {
      context_.set_condition({.code = kHeartbeatCode,
                              .text = fmt::format("the heartbeat's query failed: {}", error.what()),
                              .hint = "Correct `debezium.heartbeat_action_query`, or the user's privileges."});
    }
  }
  due_ns_ = context_.monotonic_ns() + static_cast<std::uint64_t>(std::chrono::nanoseconds(options.heartbeat_interval).count());
  context_.wake();  // for the changes that wait meanwhile
  const std::int64_t now_us = context_.wall_us();
  return {.destination = std::make_shared<cdc::Destination>(cdc::Destination{.route = {.output = 1, .partition = 0}}),
          .key = heartbeat_json({"ServerNameKey", "string", "serverName"}, cdc::json_quote(settings_.topic_prefix), options.schemas),
          .payload = heartbeat_json({"Heartbeat", "int64", "ts_ms"}, std::to_string(now_us / 1000), options.schemas),
          .timestamp_us = now_us};
}

}  // namespace sluice::debezium
