// SPDX-License-Identifier: Apache-2.0
// Maps Connect's schemas and values to Avro and back, as Confluent's AvroData does. Everything here throws DataError.
#pragma once

#include "codec/binary/avro/types.hpp"
#include "runtime/modules/connect/smt/data.hpp"

namespace sluice::smt {

using format::AvroKind, format::AvroType;

// A struct with this name stands for a union, and has one field for each branch.
inline constexpr std::string_view kAvroUnionName = "io.confluent.connect.avro.Union";
// The record that holds a value without a schema.
inline constexpr std::string_view kAvroAnythingName = "io.confluent.connect.avro.Anything";
// The record that holds one entry of a map whose keys Avro cannot represent.
inline constexpr std::string_view kAvroMapEntryName = "io.confluent.connect.avro.MapEntry";
// The start of the name of a struct that has none.
inline constexpr std::string_view kAvroDefaultName = "io.confluent.connect.avro.ConnectDefault";

// Schema parameters that keep what Connect's model lacks. Those that end in a dot are prefixes.
inline constexpr std::string_view kAvroEnumParameter = "io.confluent.connect.avro.Enum";
inline constexpr std::string_view kAvroEnumDocParameter = "io.confluent.connect.avro.enum.doc.";
inline constexpr std::string_view kAvroEnumDefaultParameter = "io.confluent.connect.avro.enum.default.";
inline constexpr std::string_view kAvroRecordDocParameter = "io.confluent.connect.avro.record.doc";
inline constexpr std::string_view kAvroFieldDocParameter = "io.confluent.connect.avro.field.doc.";
inline constexpr std::string_view kAvroFieldDefaultParameter = "io.confluent.connect.avro.field.default";
inline constexpr std::string_view kAvroFixedSizeParameter = "connect.fixed.size";
inline constexpr std::string_view kAvroPrecisionParameter = "connect.decimal.precision";
inline constexpr std::int64_t kAvroDefaultPrecision = 64;

struct AvroMapping {
  bool has_metadata = true;  // the connect.* attributes
  bool is_enhanced = false;  // keeps enums, and the namespaces of a union's branches
  bool scrubs_names = false;
  bool use_default = true;
  bool allows_optional_map_keys = false;

  // Returns a field's name, or one part of a full name, as Avro gets it.
  [[nodiscard]] std::string avro_name(std::string_view name) const;
};

// `schema` is null for schemaless data.
[[nodiscard]] std::string avro_schema_text(const Schema* schema, const AvroMapping& mapping);
// Appends the binary encoding. `type` may differ from the derived one; fields are then matched by name.
void write_avro(const AvroType& type, const Datum& datum, const AvroMapping& mapping, Arena& arena, std::string& out);
// Returns the number or bytes that store a Decimal, Date, Time or Timestamp, and any other value unchanged.
[[nodiscard]] Value stored_value(const Schema& schema, const Value& value, Arena& arena);

// Returns null for schemaless data. The result points into `type` and `schemas`.
[[nodiscard]] const Schema* connect_schema_of(const AvroType& type, const AvroMapping& mapping, SchemaCache& schemas);
// `schema` is the result of connect_schema_of(type).
[[nodiscard]] Value read_avro(const AvroType& type, const Schema* schema, std::string_view payload, Arena& arena);
// Returns the only branch apart from null, or null if the union maps to a struct.
[[nodiscard]] const AvroType* sole_branch(const AvroType& union_type);

}  // namespace sluice::smt
