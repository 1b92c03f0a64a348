// SPDX-License-Identifier: Apache-2.0
// Extends a load's plan, so that an existing table gets back the values that an export has written in another form.
#pragma once

#include "runtime/app/commands/copy/address.hpp"
#include "runtime/app/commands/copy/load_plan.hpp"

namespace sluice::app {

// Removes each column `_sluice_original_NAME` from the survey if its values belong into the table's column NAME. Returns those columns.
[[nodiscard]] boost::json::array take_originals(boost::json::value& survey, const boost::json::value& table);
// Gives the source's columns the members `form` and `original`; docs/internals/exports.md describes them.
void plan_exact_values(const boost::json::value& survey, const boost::json::value& table, const boost::json::array& originals,
                       CopyAddress::Kind destination, LoadPlan& plan);

}  // namespace sluice::app
