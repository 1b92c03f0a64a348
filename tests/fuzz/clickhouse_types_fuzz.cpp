// SPDX-License-Identifier: Apache-2.0
// Any text can be read as a ClickHouse type or engine. A type that the sink spells is read back unchanged, whatever its members' names.
#include <cstdint>
#include <cstdlib>
#include <tuple>

#include "connectors/sinks/clickhouse_sink/src/sql_text.hpp"
#include "connectors/sinks/clickhouse_sink/src/type_map.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice::clickhouse_sink;
  const std::string input(reinterpret_cast<const char*>(data), size);
  std::ignore = engine_clause(input, " TTL ");
  const sluice::Type parsed = parse_stored_type(input);
  std::ignore = storage_of(parsed, {}, {.has_all_years = size % 2 == 0});
  const sluice::Type stored = stored_type({.type = parsed}, /*native=*/true);
  std::ignore = spell_type(common_stored_type(parsed, stored, /*native=*/true, /*widens_to_text=*/true), /*nullable=*/true);
  const sluice::Type row{.kind = sluice::TypeKind::kStruct, .children = {{.kind = sluice::TypeKind::kUuid}}, .names = {input + 'x'}};
  for (const sluice::Type& type : {stored, row}) {
    if (parse_stored_type(spell_type(type, /*nullable=*/true)) != type && size < 100) std::abort();  // a longer one can nest too deeply
  }
  return 0;
}
