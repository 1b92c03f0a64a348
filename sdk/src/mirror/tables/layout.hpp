// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>

namespace sluice::mirror {

// What the engine has done to one target table. It is stored after each change of the definition, which outlasts a rollback too.
// All connectors that write the table share it.
struct Layout {
  std::vector<TrackedColumn> columns = {};  // by their names at the target; an id is 0 if it is unknown
  bool is_known = false;                    // `columns` has been compared with the table
  std::string source_id = {};               // origin/id of the source table to which the ids belong
  std::string source = {};                  // schema.table of the last writer
  std::string topic = {};
  bool has_staging = false;
  std::string staging_identity = {};  // until its publication begins; it stays if the reload is given up
  bool is_outdated = false;           // `columns` describes only the staging table, which must replace the table
  std::string moves_from = {};        // the old name, during a rename
  std::string moved_to = {};          // the new name; the other members then describe the table there
  // The engine's own swaps keep a table's identity. It is `identity` while the target says `swapped_identity`, or while that is empty.
  std::string identity = {};
  std::string swapped_identity = {};
  std::map<std::string, std::string> claims = {};  // the TrackedTable of each writer, without columns
  bool native_types = false;
  std::vector<TrackedColumn> former_columns = {};  // of the table itself, while it is outdated
  // The names of a column during its rename. In a table that accepts any field, some rows may have either.
  std::string renames_from = {};
  std::string renames_to = {};
  std::vector<TrackedColumn> adds = {};  // the column that is being added, if any

  void end_change() {
    renames_from = renames_to = {};
    adds.clear();
  }
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] TableColumn table_column(const TrackedColumn& column) const;
};

// Caches the layouts, and the definitions that follow from them.
class Layouts {
 public:
  explicit Layouts(TableTarget& target) : target_(target) {}

  // References stay valid until forget.
  [[nodiscard]] const Layout& get(const std::string& table) { return load(table).layout; }
  [[nodiscard]] const Table& live(const std::string& table) { return load(table).live; }
  [[nodiscard]] const Table& staging(const std::string& table) { return load(table).staging; }
  // Reads the stored one, which another connector may have changed.
  [[nodiscard]] const Layout& reload(const std::string& table);
  // An empty layout deletes the stored one.
  void save(const std::string& table, const Layout& layout);
  void forget() { cached_.clear(); }

 private:
  struct Cached {
    Layout layout = {};
    Table live = {};
    Table staging = {};
  };

  Cached& load(const std::string& table);
  Cached& remember(const std::string& table, Layout layout);

  TableTarget& target_;
  std::map<std::string, Cached> cached_;
};

}  // namespace sluice::mirror
