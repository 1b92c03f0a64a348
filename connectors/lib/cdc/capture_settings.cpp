// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/capture_settings.hpp"

#include <sluice/topic_name.hpp>

namespace sluice::cdc {

void CaptureSettings::validate_capture() const {
  if (!topic_prefix.empty() && !is_topic_name(topic_prefix)) {
    throw ConfigError("/topic_prefix", "use letters, digits, '.', '_' and '-', and start with a letter or digit");
  }
}

}  // namespace sluice::cdc
