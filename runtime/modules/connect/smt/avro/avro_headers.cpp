// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/avro/avro_headers.hpp"

#include "runtime/modules/connect/smt/avro/mapping.hpp"

namespace sluice::smt {
namespace {

struct AvroHeadersFormat {
  AvroMapping mapping;
  std::string last_text{};
  std::shared_ptr<const format::AvroTypes> last_types{};

  void operator()(Message& message) {
    message.key = {};
    message.headers.clear();
    if (is_null(message.value.value)) return;
    std::string& text = message.schemas.written[{this, message.value.schema}];
    if (text.empty()) {
      text = avro_schema_text(message.value.schema, mapping);
      message.schemas.charge(text.size());
    }
    if (text != last_text) {
      last_types = std::make_shared<const format::AvroTypes>(format::SchemaTexts{{.text = text}}, format::AvroParsing{.tagged = false});
      last_text = text;
    }
    std::string datum;
    write_avro(last_types->root(), message.value, mapping, message.arena, datum);
    message.headers.emplace_back("sluice.avro_schema", text);
    message.headers.emplace_back("sluice.avro_datum", message.arena.copy(datum));
  }
};

}  // namespace

std::function<void(Message&)> read_avro_headers_format(Settings& settings) {
  (void)settings.require("type");
  const AvroMapping mapping{.has_metadata = settings.flag("connect.meta.data", true),
                            .is_enhanced = settings.flag("enhanced.avro.schema.support", true),
                            .scrubs_names = settings.flag("scrub.invalid.names", false),
                            .allows_optional_map_keys = settings.flag("allow.optional.map.keys", false)};
  settings.finish();
  return AvroHeadersFormat{mapping};
}

}  // namespace sluice::smt
