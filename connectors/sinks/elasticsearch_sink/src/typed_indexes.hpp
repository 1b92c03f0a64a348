// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>

#include "cluster.hpp"

namespace sluice::elasticsearch_sink {

// Reads and extends the mappings of typed indexes, which follow from the columns' types. The mapping itself says that an index is typed,
// so its documents keep one form if the sink's state is lost.
class TypedIndexes {
 public:
  explicit TypedIndexes(Cluster& cluster) : cluster_(cluster) {}

  // Drops the cached mappings.
  void forget() { cached_.clear(); }
  // Missing if the index is, or if the user may not read its mapping. Valid until the next call of forget or extend.
  [[nodiscard]] JsonValue mapping(const std::string& index);
  [[nodiscard]] bool is_typed(const std::string& index);
  // Makes the index typed, and maps the columns that it lacks. Throws RecordError if the server rejects a column.
  void extend(const std::string& index, std::span<const TableColumn> columns);
  // The `replaced` columns are about to lose their mappings.
  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const std::string& index, std::span<const TableColumn> columns,
                                                                 const std::set<std::string>& replaced = {});

 private:
  struct Cached {
    JsonDocument document;
    JsonValue mapping;
    bool is_loaded = false;
    bool is_typed = false;
  };

  const Cached& load(const std::string& index);

  Cluster& cluster_;
  std::map<std::string, Cached> cached_;
};

}  // namespace sluice::elasticsearch_sink
