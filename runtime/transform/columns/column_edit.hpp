// SPDX-License-Identifier: Apache-2.0
// What a step does to the description of a record's table. It follows from the step's settings, so all records of a table agree.
#pragma once

#include <sluice/change/table.hpp>

#include "runtime/transform/path.hpp"

namespace sluice::transform {

struct ColumnEdit {
  enum class Action : std::uint8_t {
    kWrite,    // the field gets values of `type`
    kConvert,  // like kWrite, but different values stay different, so a key remains one
    kDelete,
    kRename,  // to `others.front()`
    kKeep,    // only the fields in `others` remain
    kUnwrap,
    kOpaque,  // any field may change
  };
  using Segments = std::vector<Path::Segment>;

  Action action = Action::kOpaque;
  Segments field{};
  std::vector<Segments> others{};
  TypeKind type = TypeKind::kUnknown;
  bool is_certain = true;             // no record skips the step
  std::vector<TableColumn> yields{};  // the top-level fields that the step writes, if it knows them
  bool changes_only_yields = false;   // for kOpaque
};

// Appends the edits of a valid step. `step` is its table in the configuration.
void read_column_edits(const Value& step, std::vector<ColumnEdit>& edits);

struct EditedRow {
  bool describes_inner_rows = false;  // the input is a change event, and the description is that of its rows
  bool was_unwrapped = false;
};

// Skips the opaque edits, and returns whether there was one.
[[nodiscard]] bool apply_column_edits(std::span<const ColumnEdit> edits, EditedRow row, TableSchema& table);

// The fields whose types follow from the edits alone, whatever the input was.
[[nodiscard]] TableSchema columns_known_from(std::span<const ColumnEdit> edits);

}  // namespace sluice::transform
