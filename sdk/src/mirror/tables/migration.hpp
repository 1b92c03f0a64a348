// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "definitions.hpp"

namespace sluice::mirror {

// Takes an existing table from its layout to the wanted columns, one change at a time. The layout is saved after each, so the next run
// goes on where an interrupted one has stopped.
class Migration {
 public:
  Migration(Workspace& work, const Wanted& wanted, TableFacts facts);

  // Throws an error of the scope record if the table cannot follow. Its code is kValuesLost if only a new table can.
  void run();

 private:
  void match_columns();
  void check_key();
  void drop_columns();
  void rename_columns();
  void note_renames();
  void rename(TrackedColumn& column, const std::string& name);
  void add_column(const TrackedColumn& wanted);
  void retype_column(TrackedColumn& column, const TrackedColumn& wanted);

  // The source column whose values this one holds. Null if there is none.
  [[nodiscard]] const TrackedColumn* source_of(const TrackedColumn& column) const;
  [[nodiscard]] bool may_have(const std::string& column) const;
  [[nodiscard]] bool surely_has(const std::string& column) const { return facts_.columns && may_have(column); }
  void alter(const ColumnChange& change);
  void save();
  void mark(const char* code, const std::string& reason);

  Workspace& work_;
  const Wanted& wanted_;
  const std::string& name_;
  TableFacts facts_;
  Layout layout_;
  const bool is_traced_;
  const bool is_first_;  // the engine has not seen the table before
};

}  // namespace sluice::mirror
