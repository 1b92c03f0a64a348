// SPDX-License-Identifier: Apache-2.0
#include <sluice/plugin.hpp>

#include "connectors/lib/taps/tap_source.hpp"
#include "singer_protocol.hpp"

namespace sluice::singer {

class SingerSource final : public taps::TapSource<Settings, SingerProtocol> {
 public:
  static constexpr Descriptor kDescriptor{.id = "singer_source", .summary = "Runs a Singer tap", .can_wait = true};
  using TapSource::TapSource;
};

}  // namespace sluice::singer

SLUICE_PLUGIN("singer_source", SLUICE_SDK_VERSION, sluice::singer::SingerSource);
