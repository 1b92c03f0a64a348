// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/mirror/column_plan.hpp>

#include "definitions.hpp"

namespace sluice::mirror {

// Carries out the column plan for an existing table. The layout is saved after each step, so the next run goes on where an interrupted
// one has stopped.
class Migration {
 public:
  Migration(Workspace& work, const Wanted& wanted, TableFacts facts);

  // Throws an error of the scope record if the table cannot follow. Its code is kValuesLost if only a new table can.
  void run();

 private:
  void match_columns();
  [[nodiscard]] FoundTable found_table() const;
  void finish_interrupted_change();
  void refuse_key();
  void drop(const ColumnStep& step);
  void rename(const ColumnStep& step);
  void move_values(TrackedColumn& column, const std::string& name);
  void add(const ColumnStep& step);
  void retype(const ColumnStep& step);

  // The source column whose values this one holds. Null if there is none.
  [[nodiscard]] const TrackedColumn* source_of(const TrackedColumn& column) const;
  [[nodiscard]] const TrackedColumn& wanted_by(const ColumnStep& step) const;
  void alter(const ColumnChange& change);
  void save();
  void mark(const char* code, const std::string& reason);

  Workspace& work_;
  const Wanted& wanted_;
  const std::string& name_;
  const TableFacts facts_;
  Layout layout_;
  const bool is_traced_;
  const bool is_first_;  // the engine has not seen the table before
};

}  // namespace sluice::mirror
