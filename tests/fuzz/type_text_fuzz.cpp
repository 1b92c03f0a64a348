// SPDX-License-Identifier: Apache-2.0
// The text of a parsed type or table must parse again, and give the same text.
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <stdexcept>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/change/table.hpp>

namespace {

template <typename Parsed>
std::optional<Parsed> round_trip(std::string_view text, Parsed (*parse)(std::string_view), std::string (*format)(const Parsed&)) {
  std::optional<Parsed> parsed;
  try {
    parsed = parse(text);
  } catch (const std::invalid_argument&) {
    return std::nullopt;
  }
  const std::string written = format(*parsed);
  if (format(parse(written)) != written) std::abort();
  return parsed;
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto type = round_trip(text, sluice::parse_type, sluice::format_type); type && sluice::oid::of(*type).type == 0) std::abort();
  (void)round_trip(text, sluice::parse_table_schema, sluice::format_table_schema);
  return 0;
}
