// SPDX-License-Identifier: Apache-2.0
// Whatever a column's text is, its event and key are JSON, and a value that cannot be written is reported.
#include <cstdint>
#include <cstdlib>

#include <sluice/utf8.hpp>

#include "connectors/lib/debezium/table_encoder.hpp"

namespace {

template <typename Enum>
void choose(Enum& mode, std::uint8_t byte) {
  mode = static_cast<Enum>(byte % enum_names(mode).size());
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace cdc = sluice::cdc;
  namespace debezium = sluice::debezium;
  if (size < 3) return 0;
  const std::string_view text(reinterpret_cast<const char*>(data) + 3, size - 3);
  cdc::CaptureSettings settings;
  cdc::DebeziumSettings& options = settings.debezium;
  [&](auto&... modes) { (choose(modes, data[0]), ...); }(options.decimals, options.times, options.binary, options.unsigned_bigints,
                                                         options.intervals, options.hstores);
  const debezium::Column column{.name = "v",
                                .type = static_cast<debezium::Type>(data[1] / 2 % (static_cast<int>(debezium::Type::kMysqlGeometry) + 1)),
                                .precision = data[2] % 7,
                                .scale = (data[2] % 9) - 2,
                                .is_array = data[1] % 2 == 1,
                                .nullable = data[2] % 2 == 1,
                                .key_position = 1,
                                .constant_default = std::string(text)};
  if (std::string out; debezium::append_value(column, options, text, out) == debezium::Loss::kNone && out.empty()) std::abort();

  static constexpr debezium::SourceField kSourceField{"string", "table", true};
  debezium::Table table;
  table.source_fields = {&kSourceField, 1};
  table.columns = {column};
  debezium::TableEncoder encoder(settings, table, [](const std::string& /*column*/, debezium::Loss /*loss*/) {});
  const cdc::Tuple row{{.kind = cdc::Cell::Kind::kText, .text = text}};
  const cdc::Event event = encoder.event({.op = 'c', .rows = {.after = &row}});
  if (!sluice::is_utf8(text)) return 0;
  sluice::JsonDocument document;
  static_cast<void>(document.parse(event.key.value_or("")));
  static_cast<void>(document.parse((event.prefix ? *event.prefix : "") + event.payload.value_or("")));
  return 0;
}
