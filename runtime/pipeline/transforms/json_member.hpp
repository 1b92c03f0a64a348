// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

#include "runtime/transform/value.hpp"

namespace sluice::pipeline {

[[nodiscard]] inline transform::Value member_or_null(const transform::Value& object, std::string_view name) {
  const transform::Value* const member = object.find(name);
  return member != nullptr ? *member : transform::Value();
}

}  // namespace sluice::pipeline
