// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <sluice/name_template.hpp>
#include <sluice/queue/gap_report.hpp>
#include <sluice/retry_call.hpp>

#include "connectors/lib/mongodb/connection.hpp"
#include "connectors/lib/tables/settings.hpp"

namespace sluice::mongodb_sink {

enum class Mode : std::uint8_t { kInsert, kUpsert, kCdc, kBson };
constexpr auto enum_names(Mode /*tag*/) {
  return std::to_array<EnumName<Mode>>({{"insert", Mode::kInsert}, {"upsert", Mode::kUpsert}, {"cdc", Mode::kCdc}, {"bson", Mode::kBson}});
}

// The first four follow from the record's position.
enum class IdSource : std::uint8_t { kObjectId, kUuid, kBinaryUuid, kPosition, kKey, kKeyId, kKeyFields, kValueId, kValueFields };
constexpr auto enum_names(IdSource /*tag*/) {
  return std::to_array<EnumName<IdSource>>({{"object_id", IdSource::kObjectId},
                                            {"uuid", IdSource::kUuid},
                                            {"binary_uuid", IdSource::kBinaryUuid},
                                            {"position", IdSource::kPosition},
                                            {"key", IdSource::kKey},
                                            {"key_id", IdSource::kKeyId},
                                            {"key_fields", IdSource::kKeyFields},
                                            {"value_id", IdSource::kValueId},
                                            {"value_fields", IdSource::kValueFields}});
}

enum class Write : std::uint8_t { kReplace, kInsert, kUpdate, kUpdateWithTimestamps };
constexpr auto enum_names(Write /*tag*/) {
  return std::to_array<EnumName<Write>>({{"replace", Write::kReplace},
                                         {"insert", Write::kInsert},
                                         {"update", Write::kUpdate},
                                         {"update_with_timestamps", Write::kUpdateWithTimestamps}});
}

struct BsonSettings {
  IdSource id = IdSource::kObjectId;
  std::vector<std::string> id_fields{};
  bool overwrite_id = false;
  Write write = Write::kReplace;
  bool business_key = false;
  bool delete_on_tombstone = false;

  static void bind(Binding<BsonSettings>& b);
  void validate() const;
  bool operator==(const BsonSettings&) const = default;
};

struct Settings : GapSettings, tables::TableSettings {
  Secret uri;
  std::string database;
  std::string collection;
  std::map<std::string, std::string> topic_collections;
  Mode mode = Mode::kInsert;
  std::string user;
  Secret password;
  std::string payload_field;
  std::vector<std::string> date_fields;
  Duration timeout{};
  bool native_ids = false;
  std::string checkpoint_collection;
  BsonSettings bson;
  mongodb::Tls tls;
  RetryKeys connect;

  Settings() { create_tables = true; }
  static void bind(Binding<Settings>& b);
  void validate() const;
  [[nodiscard]] NameTemplate collection_template() const { return {"/collection", collection, {.literal_braces = true}}; }
  [[nodiscard]] bool is_target_name(std::string_view name) const;
};

}  // namespace sluice::mongodb_sink
