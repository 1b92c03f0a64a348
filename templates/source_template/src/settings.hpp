// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include <sluice/binding.hpp>
#include <sluice/retry_call.hpp>

namespace source_template_connector {

// The keys of [plugin_config]. Wrong types, values out of range and unknown keys are refused before a Settings exists.
struct Settings {
  sluice::Secret connection_string;
  sluice::Secret auth_token;
  std::uint32_t page_size = 0;
  sluice::Duration poll_interval{0};
  sluice::Duration timeout{0};
  sluice::RetryKeys connect;

  static void bind(sluice::Binding<Settings>& b);
};

}  // namespace source_template_connector
