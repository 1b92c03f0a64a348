// SPDX-License-Identifier: Apache-2.0
// The text of a PostgreSQL array is either rejected or converted to a JSON array. Text that is cut short is never accepted.
#include <cstdint>
#include <cstdlib>

#include <sluice/json_document.hpp>
#include <sluice/utf8.hpp>

#include "connectors/sinks/mysql_sink/src/array_json.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using enum sluice::TypeKind;
  using sluice::mysql_sink::array_to_json;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const auto kind : {kString, kOther, kBool, kDecimal, kTimestamp}) {
    const char delimiter = kind == kOther ? ';' : ',';
    const auto json = array_to_json(input, kind, delimiter);
    if (!json) continue;
    if (array_to_json(input.substr(0, size - 1), kind, delimiter)) std::abort();
    sluice::JsonDocument document;
    if (sluice::is_utf8(input) && document.parse(*json).kind() != sluice::JsonKind::kArray) std::abort();
  }
  return 0;
}
