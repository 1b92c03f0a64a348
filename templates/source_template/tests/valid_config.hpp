// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/testing/settings.hpp>

namespace source_template_connector {

// The configuration of every test, with `changes` applied. List each required setting here, with its value as JSON.
inline std::string valid_config(const sluice::testing::ConfigKeys& changes = {}) {
  return sluice::testing::config_json({{"connection_string", R"("hush")"}}, changes);
}

}  // namespace source_template_connector
