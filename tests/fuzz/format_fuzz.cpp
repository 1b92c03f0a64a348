// SPDX-License-Identifier: Apache-2.0
// Any Avro schema or payload gives a FormatError or a value that is valid JSON.
#include <cstdint>
#include <cstdlib>

#include "runtime/transform/format/avro/avro.hpp"
#include "runtime/transform/format/flatbuffers.hpp"
#include "runtime/transform/format/protobuf.hpp"
#include "runtime/transform/json.hpp"

namespace {

using namespace sluice::format;

constexpr const char* kAvro = R"(["null", "boolean", "float", "string",
  {"type": "long", "logicalType": "timestamp-nanos"}, {"type": "int", "logicalType": "date"},
  {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}, {"type": "enum", "name": "E", "symbols": ["A"]},
  {"type": "record", "name": "R", "fields": [{"name": "a", "type": {"type": "array", "items": ["double", "R"]}, "default": []}]},
  {"type": "map", "values": "R"}])";
constexpr const char* kFlatBuffers = R"(struct S { a: [short:2]; } table L { s: string; } union U { L, S }
  table T { d: double; s: S; u: U; us: [U]; ls: [L]; next: T; } root_type T;)";
constexpr const char* kProtobuf = R"(syntax = "proto3"; message A { message B { repeated int64 n = 1; } map<string, B> m = 1; })";

void decode(Schema& schema, std::string_view payload) {
  Arena arena;
  const std::string json = to_json(schema.decode(payload, arena));
  const auto parsed = sluice::transform::parse_json(json, arena);
  if (!parsed && !parsed.error().is(sluice::Errc::kLimit)) std::abort();
}

void run(int mode, std::string_view input) {
  static AvroSchema avro({{.text = kAvro}}, nullptr, {});
  static const auto kFlat = parse_flatbuffers_schema({.text = kFlatBuffers}, "", false);
  static const auto kProto = parse_protobuf_schema({{.name = "a", .text = kProtobuf}}, {.framed = true});
  static AvroSchema timestamp({{.text = R"({"type": "long", "logicalType": "timestamp-nanos"})"}}, nullptr, {});
  Arena arena;
  std::string out;
  if (mode == 0) return decode(avro, input);
  if (mode == 1) return decode(*kFlat, input);
  if (mode == 2) return decode(*kProto, input);
  if (mode == 3) return avro.encode(from_json(input, arena), out);
  if (mode == 4) return timestamp.encode(checked_string(input), out);
  // The first line is a writer's schema.
  const std::size_t newline = input.find('\n');
  if (newline == std::string_view::npos) return;
  static const auto kReader = std::make_shared<AvroTypes>(SchemaTexts{{.text = kAvro}});
  AvroSchema given({{.text = std::string(input.substr(0, newline))}}, mode == 5 ? kReader : nullptr, {});
  decode(given, input.substr(newline + 1));
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  try {
    run(data[0] % 8, {reinterpret_cast<const char*>(data) + 1, size - 1});
  } catch (const FormatError&) {
    return 0;
  }
  return 0;
}
