// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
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

}  // namespace sluice::testing
