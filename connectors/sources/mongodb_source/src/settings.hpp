// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include <sluice/retry_call.hpp>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "extended_json.hpp"

namespace sluice::mongodb_source {

enum class Envelope : std::uint8_t { kChange, kDocument, kDebezium, kSluice };
constexpr auto enum_names(Envelope /*tag*/) {
  return std::to_array<EnumName<Envelope>>(
      {{"change", Envelope::kChange}, {"document", Envelope::kDocument}, {"debezium", Envelope::kDebezium}, {"sluice", Envelope::kSluice}});
}

// Where an event's copy of the whole document comes from.
enum class Image : std::uint8_t { kOff, kLookup, kWhenAvailable, kRequired };
constexpr auto enum_names(Image /*tag*/) {
  return std::to_array<EnumName<Image>>(
      {{"off", Image::kOff}, {"lookup", Image::kLookup}, {"when_available", Image::kWhenAvailable}, {"required", Image::kRequired}});
}

struct DebeziumOptions {
  std::string stream;
  std::vector<std::string> included_databases;
  std::vector<std::string> excluded_databases;
  std::vector<std::string> included_collections;
  std::vector<std::string> excluded_collections;
  std::string signal_collection;
  std::string signal_topic;

  static void bind(Binding<DebeziumOptions>& b);
  bool operator==(const DebeziumOptions&) const = default;
};

struct Settings {
  Secret url;
  std::string username;
  Secret password;
  std::string auth_source;
  std::string database;
  std::string collection;
  std::vector<std::string> tables;
  std::vector<std::string> exclude_tables;
  std::map<std::string, std::string> columns;
  bool plain_values = false;
  bool snapshot_only = false;
  bool split_events = false;
  bool raw_bson = false;
  std::string pipeline;
  bool snapshot = true;
  Image full_document = Image::kLookup;
  Image pre_image = Image::kOff;
  Envelope envelope = Envelope::kChange;
  JsonFormat json_format = JsonFormat::kRelaxed;
  bool tombstones = true;
  bool route_by_collection = false;
  bool connect_schemas = false;
  std::string topic_prefix;
  std::string position_name;
  Duration heartbeat_interval{};
  Duration timeout{};
  DebeziumOptions debezium;
  mongodb::Tls tls;
  RetryKeys connect;

  static void bind(Binding<Settings>& b);
  void validate() const;

  [[nodiscard]] bool is_debezium() const { return envelope == Envelope::kDebezium; }
  [[nodiscard]] bool sends_tables() const { return envelope == Envelope::kSluice; }
  // These two throw ConfigError.
  [[nodiscard]] mongodb::Uri uri() const;
  [[nodiscard]] std::vector<Bson> stages() const;
  // The settings that connectors/lib/debezium reads.
  [[nodiscard]] cdc::CaptureSettings capture() const;
};

}  // namespace sluice::mongodb_source
