// SPDX-License-Identifier: Apache-2.0
// The first line is a list of Kafka Connect's transforms. The rest is a record's key and value, read by each JSON converter, and as a
// MongoDB document.
#include <fmt/format.h>

#include "runtime/modules/connect/smt/connect_chain.hpp"
#include "runtime/modules/connect/smt/mongo_document.hpp"

namespace {

void read_as_mongo_document(std::string_view text, const sluice::smt::MongoDocuments& documents) {
  sluice::smt::Arena arena;
  sluice::smt::SchemaCache schemas;
  try {
    (void)documents.to_struct(sluice::smt::parse_extended_json(text, arena), "a", arena, schemas);
  } catch (const sluice::smt::DataError&) {
    return;  // most input is invalid
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const std::size_t end = text.find('\n');
  if (end == std::string_view::npos) return 0;
  for (const bool option : {false, true}) read_as_mongo_document(text.substr(end + 1), {option, option});
  sluice::RecordView record;
  record.key = record.payload = sluice::as_bytes(text.substr(end + 1));
  for (const std::string_view input :
       {R"("JsonConverter")", R"({"type":"JsonConverter","schemas.enable":false})", R"("JsonSimpleConverter")"}) {
    const std::string_view output = input.contains("Simple") ? R"("JsonConverter")" : input;
    const std::string config = fmt::format(R"({{"transforms":[{1}],"input_format":{0},"input_key_format":{0},"output_format":{2},)"
                                           R"("output_key_format":"StringConverter"}})",
                                           input, text.substr(0, end), output);
    const auto chain = sluice::smt::create_chain(config, {}, {"shop"});
    for (int i = 0; chain && i < 2; ++i) (*chain)->run({&record, 1}, {.topic = "orders", .trace = true}, [](std::size_t, const auto&) {});
  }
  return 0;
}
