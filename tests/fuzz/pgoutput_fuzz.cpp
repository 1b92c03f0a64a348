// SPDX-License-Identifier: Apache-2.0
// A replication message is either rejected or decoded into views of the input. A message that is cut short is never accepted.
#include <cstdint>
#include <cstdlib>
#include <optional>

#include <sluice/outcome.hpp>

#include "connectors/sources/postgres_cdc_source/src/pgoutput.hpp"

namespace {

namespace pgoutput = sluice::postgres::pgoutput;

std::optional<pgoutput::Message> try_decode(std::string_view input) {
  try {
    return pgoutput::decode(input);
  } catch (const sluice::ConnectorError&) {
    return std::nullopt;
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto message = try_decode(input);
  if (!message || std::holds_alternative<pgoutput::Ignored>(*message)) return 0;
  if (try_decode(input.substr(0, size - 1))) std::abort();
  if (const auto* change = std::get_if<pgoutput::Change>(&*message)) {
    for (const auto* tuple : {&change->before, &change->after}) {
      for (const auto& cell : *tuple) {
        if (!cell.text.empty() && (cell.text.begin() < input.begin() || cell.text.end() > input.end())) std::abort();
      }
    }
  }
  return 0;
}
