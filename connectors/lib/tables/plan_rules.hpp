// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <sluice/values/inference.hpp>

namespace sluice::tables {

// The rules of sql::TablePlanner. The defaults are those of edition 3.
struct PlanRules {
  bool may_add = true;
  bool may_retype = true;
  bool adds_only_essentials = false;  // an existing table gains no column for an ordinary field
  bool ignores_case = false;
  bool native_types = true;  // a column keeps its type for a value that does not fit; otherwise it becomes text
  std::vector<std::string> key = {};
  bool derives_key = false;  // without `key`, a new table gets that of its source

  bool guesses = true;  // otherwise a field without a declared type gets the database's default
  values::Inference inference = {};
  bool follows_values = true;        // a column is widened for a value, and not only for a declared type
  bool copies_source_table = false;  // the database can use the types of a source database, so a new table gets all of its columns
  int open_digits = 0;               // the limits of a decimal without a precision; 0 if it has none
  int open_scale = 0;
};

}  // namespace sluice::tables
