// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// The views that read a column, directly or through other views. PostgreSQL neither drops nor retypes such a column.
struct DependentViews {
  std::string names = {};  // empty if there are none
  std::string drop = {};   // statements, each followed by "; "
  // The statements that restore the views with their options, owners, grants, comments, defaults, triggers, rules and indexes.
  std::string create = {};
  bool are_replaceable = true;  // the user may run these statements, and they discard no stored rows or security labels

  // `table` is quoted, and `column` is not.
  [[nodiscard]] static DependentViews of(Connection& sql, const std::string& table, const std::string& column);
};

}  // namespace sluice::postgres
