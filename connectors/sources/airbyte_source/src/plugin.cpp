// SPDX-License-Identifier: Apache-2.0
#include <sluice/plugin.hpp>

#include "airbyte_protocol.hpp"
#include "connectors/lib/taps/codes.hpp"
#include "connectors/lib/taps/tap_source.hpp"

namespace sluice::airbyte {

class AirbyteSource final : public taps::TapSource<Settings, AirbyteProtocol> {
 public:
  static constexpr Descriptor kDescriptor{
      .id = "airbyte_source", .summary = "Runs an Airbyte source", .can_wait = true, .records = {.kind = RecordKind::kRows}};
  using TapSource::TapSource;
};

}  // namespace sluice::airbyte

constexpr sluice::Code kAirbyteSourceCodes[] = {
    {"airbyte.values_changed", sluice::CodeKind::kInvalidInput,
     "The Airbyte source nulled or truncated values. The header airbyte.changes marks the records."},
    {"tap.stream_incomplete", sluice::CodeKind::kRetry,
     "An Airbyte source did not finish a selected stream. The run is repeated from the stored state. That, or an error message, fails the "
     "run even with exit code 0. An interrupted full_refresh resumes too, but starts over for a table without a key."},
};

SLUICE_PLUGIN("airbyte_source", SLUICE_SDK_VERSION, sluice::airbyte::AirbyteSource);
SLUICE_CODES(kAirbyteSourceCodes, sluice::kTapsCodes);
