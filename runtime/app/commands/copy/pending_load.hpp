// SPDX-License-Identifier: Apache-2.0
// What a child tells its parent about a load into a SQL table that it has left unpublished. See table_loads.hpp.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "runtime/app/commands/copy/json_struct.hpp"

namespace sluice::app {

// The member of the child's result that has a PendingLoad.
inline constexpr const char* kPendingLoadMember = "pending";
// The parent creates this file in the child's directory while a table that the child's table refers to is unpublished.
inline constexpr const char* kUnpublishedParentFile = "unpublished-parent";

// The sink reads the members up to `rows` from its list of loads.
struct PendingLoad {
  std::string run{};
  std::optional<std::string> schema{};  // empty if a --destination-option names it
  std::string table{};
  bool is_named = false;                // as for the step `describe`
  std::string setting{};                // the sink's `load`
  std::optional<std::uint64_t> rows{};  // empty without a staging table
  std::string key{};                    // of the child's work directory
  std::string ends{};                   // as in StagedLoad
  bool replaces_rows = false;
  bool is_direct = false;  // the load has not begun, because it would commit before a table that it refers to
  bool is_published = false;
};
BOOST_DESCRIBE_STRUCT(PendingLoad, (), (run, schema, table, is_named, setting, rows, key, ends, replaces_rows, is_direct, is_published))

}  // namespace sluice::app
