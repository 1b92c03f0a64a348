// SPDX-License-Identifier: Apache-2.0
#include "runtime/connect/classes/classes.hpp"

namespace sluice::connect {

std::vector<ConnectorClass> jdbc_classes() {
  return {};
}

}  // namespace sluice::connect
