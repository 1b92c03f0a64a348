// SPDX-License-Identifier: Apache-2.0
// Decides how a table's columns must change. It does no I/O: a sink describes the table, and carries out the steps.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <sluice/change/type.hpp>

namespace sluice::mirror {

// A column of the source or of the target.
struct PlanColumn {
  std::string name = {};
  Type type = {};
  bool key = false;
  bool not_null = false;
  bool is_fixed = false;  // the sink must leave this target column as it is, for example because the table's owner chose its type
  // Only for PlanPolicy::follows:
  std::int64_t id = 0;      // of a source column; a rename keeps it
  std::int64_t number = 0;  // of the target column, as ColumnIdentity says; 0 if there is none
  std::string native = {};  // the type as the target spells it; empty if the target does not tell
};

struct FoundKey {
  std::set<std::string> columns = {};
  bool is_primary = false;
  bool is_partial = false;  // it also has an expression, or a prefix of a column
};

struct FoundTable {
  std::vector<PlanColumn> columns = {};
  std::vector<FoundKey> keys = {};  // the unique ones; only for PlanPolicy::follows
};

struct ColumnStep {
  enum class Kind : std::uint8_t {
    kAdd,
    kRetype,
    kRelax,  // allow nulls
    // Only for PlanPolicy::follows:
    kDrop,     // without `before`, the column is in the way of the rename of `wanted`
    kAbandon,  // the source has dropped the column, and the target keeps it or lacks it
    kRename,
    kAdopt,  // an existing column gets the values from now on; refused if several could
    kDropKey,
    kAddKey,
    kAddUnique,
  };

  Kind kind = Kind::kAdd;
  std::string name = {};  // of the target column after the step
  Type type = {};         // for kAdd and kRetype
  // These point into the arguments of plan(), or are null.
  const PlanColumn* before = nullptr;
  const PlanColumn* wanted = nullptr;
  const PlanColumn* found = nullptr;
  std::string old_name = {};  // for a renamed column
  bool is_refused = false;    // the table needs the step, but the policy forbids it
  bool loses_values = false;  // the existing rows may lack the source's values in this column
};

// How a sink recognises the column that it has written to.
enum class ColumnIdentity : std::uint8_t {
  kName,      // it stores the names after each step
  kNumber,    // columns have permanent numbers, and a dropped column takes its keys with it
  kPosition,  // by name and position; all steps take effect at once
};

// The default is "add and widen", for plain loads: earlier records still fit afterwards.
struct PlanPolicy {
  bool may_add = true;
  bool may_retype = true;
  bool skips_missing = false;  // a column outside the key that may not be added is left out instead of refused
  bool ignores_case = false;
  bool widens_to_text = false;  // when two types have nothing else in common; otherwise the column stays, and the values are misfits
  // Replaces values::common_type for a target with its own limits. Nothing means that only text would hold both.
  std::function<std::optional<Type>(const PlanColumn& found, const PlanColumn& wanted)> widen = {};

  bool follows = false;  // a mirror, which also drops, renames and narrows columns, and changes the key
  ColumnIdentity identity = ColumnIdentity::kName;
  bool may_drop = false;
  bool may_rename = false;
  bool may_add_key = false;  // never with kName
  bool refills = false;      // a snapshot will rewrite every row
  // Has the last word on a possible kRetype. `follows` says that the source has changed a type that the target had taken from it.
  std::function<bool(const ColumnStep& step, bool follows)> retypes = {};
};

struct ColumnPlan {
  std::vector<ColumnStep> steps = {};  // in order; each assumes those before it, also refused ones
  // For each wanted column, the existing one that gets its values, or null. Without a kRename, it keeps its name.
  std::vector<const PlanColumn*> holders = {};

  // The first refused step, or null.
  [[nodiscard]] const ColumnStep* refusal() const;
};

// `before` has the source's columns as the table last followed them, and is empty for plain loads. The table must exist.
[[nodiscard]] ColumnPlan plan(std::span<const PlanColumn> before, std::span<const PlanColumn> wanted, const FoundTable& found,
                              const PlanPolicy& policy);

}  // namespace sluice::mirror
