// SPDX-License-Identifier: Apache-2.0
// Extends a load's plan, so that an existing table gets back the values that an export has written in another form.
#pragma once

#include "runtime/app/commands/copy/address.hpp"
#include "runtime/app/commands/copy/survey.hpp"
#include "runtime/app/commands/copy/table_facts.hpp"

namespace sluice::app {

// Removes each column `_sluice_original_NAME` from the survey if its values belong into the table's column NAME, and each blank column of
// a sheet. Returns those columns.
[[nodiscard]] std::vector<SurveyedColumn> take_originals(std::vector<SurveyedColumn>& columns, const TableFacts& table);
// The member `form` of the source's column, or null. docs/internals/exports.md describes it.
[[nodiscard]] const char* form_of_input(const std::string& input, const ColumnFacts& existing, CopyAddress::Kind destination);

}  // namespace sluice::app
