// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string_view>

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

// In the context of an error: the entry as which a numbered op was refused. Without it the op has used no number, unless the error is
// node.undecided, or node.fatal, after which the partition takes nothing more.
inline constexpr std::string_view kRefusedAsOp = "op";

}  // namespace sluice::node
