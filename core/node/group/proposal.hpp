// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include "core/base/ids.hpp"
#include "core/base/result.hpp"

namespace sluice::node {

// Where a proposed entry ended up.
struct Proposed {
  Op op;
  Offset base_offset;
  Offset next_offset;
};
using ProposeDone = std::move_only_function<void(Result<Proposed>)>;

}  // namespace sluice::node
