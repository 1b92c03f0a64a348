// SPDX-License-Identifier: Apache-2.0
// Lets `sluice mirror verify` compare a TableTarget with its source. A sink sets its kActions to kVerifyActions. Its act_detached opens
// a target of its own and returns the result of verify_action.
#pragma once

#include <array>
#include <string>

#include <sluice/compare/actions.hpp>
#include <sluice/mirror/table_target.hpp>

namespace sluice::mirror {

inline constexpr std::array kVerifyActions{compare::kDescribe, compare::kScan, compare::kFind};

// Calls only name_of, staging_name, inspect, read and read_state. `read` must return values as change events spell them, apart from the
// redundant digits of numbers and times. A cursor of `read` is UTF-8 text, and must work in another instance of the target.
//
// If the table accepts any field, a row differs if it has a value that is not a column of the source. Names that start with _ or @ are
// exempt. `shared`: the table may hold rows of other source tables, so --repair is refused. The code of its errors is in kMirrorCodes.
[[nodiscard]] std::string verify_action(TableTarget& target, const Context& context, const ActionRequest& request, bool shared);

}  // namespace sluice::mirror
