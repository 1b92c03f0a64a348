// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>

#include "server/catalog.hpp"
#include "tables/selection.hpp"

namespace sluice::mysql_cdc {

// The catalog's definitions of the selected tables. The stream may be far behind the catalog, so a definition becomes current only when the
// stream reaches the place where it was read without meeting a migration of the table.
class Definitions {
 public:
  using Pointer = std::shared_ptr<const Definition>;
  struct Entry {
    Pointer latest = {};
    bool is_current = false;
    std::string listed_as = {};
  };

  Definitions(Server& server, const Selection& selection) : server_(server), selection_(selection) {}

  // Looks for new, changed and missing tables.
  void list();
  void invalidate(const TableName& name);
  // Reads the invalid definitions.
  void refresh();
  // Returns the definitions that become current at this place.
  [[nodiscard]] std::vector<Pointer> reach(Location location);

  [[nodiscard]] bool settled() const { return invalid_.empty() && horizons_.empty(); }
  [[nodiscard]] Pointer latest(const TableName& name);
  // Null if the definition is not current.
  [[nodiscard]] Pointer current(const TableName& name) const;
  [[nodiscard]] const std::map<TableName, Entry>& entries() const { return entries_; }
  // The definitions with foreign keys that have been read since the last call.
  [[nodiscard]] std::vector<Pointer> take_refreshed() { return std::exchange(refreshed_, {}); }
  // The databases in which a pattern selects tables, and the user may read only some.
  [[nodiscard]] const std::set<std::string>& partly_granted() const { return partly_granted_; }
  // Changes whenever any result may have changed.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

 private:
  void check_grants(const std::set<std::string>& databases);

  Server& server_;
  const Selection& selection_;
  std::map<TableName, Entry> entries_;
  std::set<TableName> invalid_;
  std::map<TableName, Location> horizons_;
  Location first_horizon_;
  std::vector<Pointer> refreshed_;
  std::set<std::string> wholly_granted_;
  std::set<std::string> partly_granted_;
  std::uint64_t revision_ = 1;
};

}  // namespace sluice::mysql_cdc
