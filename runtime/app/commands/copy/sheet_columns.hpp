// SPDX-License-Identifier: Apache-2.0
// Extends a load's plan for the numbers and durations of a workbook. `existing` is null unless the table's column keeps its type.
#pragma once

#include <string>

#include "runtime/app/commands/copy/address.hpp"
#include "runtime/app/commands/copy/survey.hpp"
#include "runtime/app/commands/copy/table_facts.hpp"

namespace sluice::app {

// Gives a column of durations the type that sorts and adds up in a SQL database: PostgreSQL's interval, or else seconds. With
// `may_retype`, that type replaces text, and a time of day that cannot hold the durations.
void choose_duration_type(SurveyedColumn& column, const ColumnFacts* existing, bool may_retype, CopyAddress::Kind destination);
// Whether a new column with the planned `type` is an interval.
[[nodiscard]] bool is_interval(const SurveyedColumn& column, const std::string& type);
// Tells the source how to convert the cells. `planned` is its column, with the final `type`.
void add_sheet_forms(const SurveyedColumn& column, const ColumnFacts* existing, CopyAddress::Kind destination,
                     boost::json::object& planned);

}  // namespace sluice::app
