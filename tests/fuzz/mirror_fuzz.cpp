// SPDX-License-Identifier: Apache-2.0
// The mirror's name patterns, headers, table states and queued records are either rejected, or survive a round trip.
#include <cstdint>
#include <cstdlib>
#include <string>

#include <sluice/outcome.hpp>

#include <sluice/change/table_info.hpp>
#include <sluice/mirror/tracked_table.hpp>
#include "connectors/lib/cdc/name_pattern.hpp"
#include "sdk/src/mirror/engine/record_pack.hpp"

namespace {

template <typename T>
void check_json(std::string_view input) {
  std::string encoded;
  try {
    encoded = T::decode(input).encode();
  } catch (const sluice::RecordError&) {
    return;
  }
  if (T::decode(encoded).encode() != encoded) std::abort();
}

void check_pattern(std::string_view input) {
  const auto pattern = sluice::cdc::NamePattern::parse(input);
  if (!pattern || pattern->has_wildcard() || input.find('\0') != std::string_view::npos) return;
  if (pattern->size() == 1 && !pattern->matches({pattern->part(0)})) std::abort();
}

void check_packed(std::string_view input) {
  sluice::mirror::UnpackedRecord first;
  if (!first.read(input)) return;
  static_cast<void>(sluice::cdc::Marker::of(first.record()).kind);
  static_cast<void>(sluice::cdc::Part::of(first.record()).count);
  std::string packed;
  sluice::mirror::pack_record(first.record(), packed);
  std::string_view cut = std::string_view(packed).substr(0, packed.size() - 1);
  std::string_view whole = packed;
  sluice::mirror::UnpackedRecord second;
  if (second.read(cut) || !second.read(whole) || !whole.empty()) std::abort();
  if (second.record().key() != first.record().key() || second.record().payload() != first.record().payload()) std::abort();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  check_json<sluice::cdc::TableInfo>(input);
  check_json<sluice::mirror::TrackedTable>(input);
  check_pattern(input);
  check_packed(input);
  return 0;
}
