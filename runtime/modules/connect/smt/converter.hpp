// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/connect/smt/settings.hpp"

namespace sluice::smt {

class AvroConverter;

// One of Connect's converters, or BsonConverter, which only writes, or one of Lenses' two, which only read.
// Absent bytes are a tombstone or a missing key.
struct Converter {
  enum class Class : std::uint8_t { kJson, kString, kByteArray, kAvro, kBson, kJsonSimple, kMsgKey };

  Class kind = Class::kByteArray;
  bool has_schemas = true;
  bool use_default = true;
  bool numeric_decimals = false;
  bool is_optional = true;                // the schema of decoded text or bytes
  bool has_json_delegate = false;         // for kByteArray: writes any other value as kJson does
  std::shared_ptr<AvroConverter> avro{};  // for kAvro, which read() does not make
  std::string_view schema_name{};         // for kMsgKey

  // Empty if `type` is no converter's class name.
  [[nodiscard]] static std::optional<Class> class_named(std::string_view type);
  [[nodiscard]] static Converter read(Settings& settings);

  // The result points into `bytes`, the arena, the cache and `avro`. Only AvroConverter uses `id_header` and `topic`.
  // JsonSimpleConverter names its schema after `record_key`.
  [[nodiscard]] Datum decode(std::optional<std::string_view> bytes, Arena& arena, SchemaCache& schemas, std::string_view id_header = {},
                             std::string_view record_key = {}) const;
  [[nodiscard]] std::optional<std::string_view> encode(const Datum& datum, Arena& arena, SchemaCache& schemas,
                                                       std::string_view topic = {}) const;
  // The payload as JsonConverter writes it.
  [[nodiscard]] Value to_json(const Schema* schema, const Value& value, Arena& arena) const;
};

}  // namespace sluice::smt
