// SPDX-License-Identifier: Apache-2.0
// The descriptions of tables on their way from a source to a sink. docs/internals/mirror-cutover.md has the format.
#pragma once

#include <string_view>
#include <vector>

#include <boost/json/value.hpp>

#include "runtime/modules/mirror/move/move_ends.hpp"

namespace sluice::app {

struct TableSchema {
  MirroredTable table;
  boost::json::value description;
  bool decided = false;

  // The objects in one of the description's arrays, such as "columns".
  [[nodiscard]] std::vector<boost::json::object*> items(std::string_view name);
  // The table's part of the arguments of the sink's action `cutover`.
  [[nodiscard]] boost::json::object arguments() const;
  // Fixes the types that a plan chose, so that the sink does not read the rows again.
  void decide(const boost::json::value& conversions);
};

// Whether both connectors have the actions of a cut-over.
[[nodiscard]] Result<bool> carries_schema(const RemoteMirror& mirror);
// Adds what only all tables together show: names that several use, and foreign keys whose parent is not mirrored.
// `surveys` lets the source read the rows, to find the narrowest usual types.
[[nodiscard]] Result<std::vector<TableSchema>> describe_tables(const MoveEnds& ends, const std::vector<MirroredTable>& tables,
                                                               bool surveys);
void defer_foreign_keys(std::vector<TableSchema>& schemas);

}  // namespace sluice::app
