// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <iterator>
#include <stdexcept>
#include <string>

#include <sluice/binding.hpp>

namespace sluice::testing {

// A variable that the adapter sets, such as SLUICE_TEST_PORT.
inline std::string adapter_variable(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  if (value == nullptr) throw std::runtime_error(name + " is not set; run this test through tests/servers/catalogue_test.py");
  return value;
}

template <typename Config>
void expect_settings_in_readme() {
  std::ifstream readme(SLUICE_CONNECTOR_DIR "/README.md");
  const std::string text(std::istreambuf_iterator<char>(readme), {});
  EXPECT_NE(text.find(config_table<Config>()), std::string::npos) << config_table<Config>();
}

}  // namespace sluice::testing
