// SPDX-License-Identifier: Apache-2.0
// Any schema, payload or value gives a FormatError or a result: what a decoder returns is valid JSON.
#include <cstdint>
#include <cstdlib>

#include "codec/binary/avro/avro.hpp"
#include "codec/value/json.hpp"
#include "runtime/modules/formats/flatbuffers.hpp"
#include "runtime/modules/formats/protobuf.hpp"

namespace {

using namespace sluice::format;

constexpr const char* kAvro = R"(["null", "boolean", "float", "string",
  {"type": "long", "logicalType": "timestamp-nanos"}, {"type": "int", "logicalType": "date"},
  {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}, {"type": "enum", "name": "E", "symbols": ["A"]},
  {"type": "record", "name": "R", "fields": [{"name": "a", "type": {"type": "array", "items": ["double", "R"]}, "default": []}]},
  {"type": "map", "values": "R"}, {"type": "fixed", "name": "U", "size": 16, "logicalType": "uuid"},
  {"type": "fixed", "name": "D", "size": 12, "logicalType": "duration"}, {"type": "record", "name": "S", "fields": [
    {"name": "a", "type": {"type": "array", "items": ["null", "S", {"type": "bytes", "logicalType": "big-decimal"}]}}]}])";
constexpr const char* kFlatBuffers = R"(struct S { a: [short:2]; } table L { s: string; } union U { L, S }
  table T { d: double; s: S; u: U; us: [U]; ls: [L]; next: T; } root_type T;)";
constexpr const char* kProtobuf = R"(syntax = "proto2"; import "google/protobuf/any.proto"; import "google/protobuf/struct.proto";
  import "google/protobuf/duration.proto"; import "google/protobuf/timestamp.proto"; import "google/protobuf/field_mask.proto";
  import "confluent/type/decimal.proto"; import "google/type/date.proto"; import "google/type/timeofday.proto";
  message A { message B { repeated int64 n = 1; } map<string, B> m = 1; enum E { X = 0; } repeated E e = 2; map<int32, E> k = 3;
    repeated group G = 4 { optional float f = 1; optional bytes b = 2; } optional google.protobuf.Any a = 5; extensions 15;
    oneof o { google.protobuf.Value v = 6; google.protobuf.Duration d = 7; google.protobuf.Timestamp t = 8; confluent.type.Decimal c = 9;
      google.protobuf.FieldMask p = 10; google.type.Date y = 11; google.type.TimeOfDay h = 12; } }
  extend A { optional A x = 15; })";

void decode(Schema& schema, std::string_view payload) {
  Arena arena;
  const std::string json = to_json(schema.decode(payload, arena));
  const auto parsed = sluice::transform::parse_json(json, arena);
  if (!parsed && !parsed.error().is(sluice::Errc::kLimit)) std::abort();
}

void encode(Schema& schema, std::string_view json) {
  Arena arena;
  std::string out;
  schema.encode(from_json(json, arena), out);
  decode(schema, out);
}

struct Schemas {
  AvroSchema avro{{{.text = kAvro}}, nullptr, {}};
  AvroSchema named{{{.text = kAvro}}, nullptr, {.unions = AvroUnions::kNamed, .ignore_unknown_fields = true}};
  AvroSchema timestamp{{{.text = R"({"type": "long", "logicalType": "timestamp-nanos"})"}}, nullptr, {}};
  std::unique_ptr<Schema> flat = parse_flatbuffers_schema({.text = kFlatBuffers}, "", false);
  std::unique_ptr<Schema> proto = parse_protobuf_schema({{.name = "a", .text = kProtobuf}}, {.framed = true});
  std::unique_ptr<Schema> connect = parse_protobuf_schema({{.name = "a", .text = kProtobuf}}, {.encodes = true, .connect_types = true});
};

void run(Schemas& schemas, int mode, std::string_view input) {
  auto& [avro, named, timestamp, flat, proto, connect] = schemas;
  std::string out;
  if (mode == 0) return decode(avro, input);
  if (mode == 1) return decode(*flat, input);
  if (mode == 2) return decode(*proto, input);
  if (mode == 3) return encode(avro, input);
  if (mode == 4) return timestamp.encode(checked_string(input), out);
  if (mode == 8) return decode(named, input);
  if (mode == 9) return encode(named, input);
  if (mode == 10) return decode(*connect, input);
  if (mode == 11) return encode(*connect, input);
  if (mode == 12) return validate_avro(AvroTypes({{.text = std::string(input)}}));
  // The first line is a writer's schema.
  const std::size_t newline = input.find('\n');
  if (newline == std::string_view::npos) return;
  static const auto kReader = std::make_shared<AvroTypes>(SchemaTexts{{.text = kAvro}});
  AvroSchema given({{.text = std::string(input.substr(0, newline))}}, mode == 5 ? kReader : nullptr, {.connect_types = mode == 7});
  decode(given, input.substr(newline + 1));
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  // Outside the try block, so that an invalid schema stops the fuzzer.
  static Schemas schemas;
  try {
    run(schemas, data[0] % 13, {reinterpret_cast<const char*>(data) + 1, size - 1});
  } catch (const FormatError&) {
    return 0;
  }
  return 0;
}
