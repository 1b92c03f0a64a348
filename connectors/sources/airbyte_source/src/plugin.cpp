// SPDX-License-Identifier: Apache-2.0
#include <sluice/plugin.hpp>

#include "airbyte_protocol.hpp"
#include "connectors/lib/taps/tap_source.hpp"

namespace sluice::airbyte {

class AirbyteSource final : public taps::TapSource<Settings, AirbyteProtocol> {
 public:
  static constexpr Descriptor kDescriptor{.id = "airbyte_source", .summary = "Runs an Airbyte source", .can_wait = true};
  using TapSource::TapSource;
};

}  // namespace sluice::airbyte

SLUICE_PLUGIN("airbyte_source", SLUICE_SDK_VERSION, sluice::airbyte::AirbyteSource);
