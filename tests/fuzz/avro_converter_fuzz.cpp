// SPDX-License-Identifier: Apache-2.0
// The first line is an Avro schema, and the rest a datum. AvroConverter reads it, and the value is written as Avro and as BSON.
#include "runtime/modules/connect/smt/avro/mapping.hpp"
#include "runtime/modules/connect/smt/bson.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice::smt;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const std::size_t end = text.find('\n');
  if (end == std::string_view::npos) return 0;
  const AvroMapping mapping{.is_enhanced = size % 2 == 0, .scrubs_names = size % 3 == 0};
  try {
    const sluice::format::AvroTypes types({{.text = std::string(text.substr(0, end))}}, {.tagged = false});
    SchemaCache schemas;
    Arena arena;
    const Schema* const schema = connect_schema_of(types.root(), mapping, schemas);
    const Datum datum{schema, read_avro(types.root(), schema, text.substr(end + 1), arena)};
    const sluice::format::AvroTypes derived({{.text = avro_schema_text(schema, mapping)}}, {.tagged = false});
    std::string out;
    write_avro(derived.root(), datum, mapping, arena, out);
    if (!is_null(datum.value)) (void)bson_document(datum, arena);
  } catch (const DataError&) {
    return 0;
  }
  return 0;
}
