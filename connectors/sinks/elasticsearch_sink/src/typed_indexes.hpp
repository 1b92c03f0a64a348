// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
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
  TypedIndexes(Cluster& cluster, bool maps_unsigned) : cluster_(cluster), maps_unsigned_(maps_unsigned) {}

  // Drops the cached mappings.
  void forget() { cached_.clear(); }
  // Missing if the index is, or if the user may not read its mapping. Valid until the next call of forget, extend or try_to_map.
  [[nodiscard]] JsonValue mapping(const std::string& index);
  [[nodiscard]] bool is_typed(const std::string& index);
  // True if the user may not read the mapping.
  [[nodiscard]] bool is_hidden(const std::string& index) { return load(index).is_hidden; }
  // True if the sink maps the members of a JSON value in the index.
  [[nodiscard]] bool has_json(const std::string& index) { return load(index).has_json; }
  [[nodiscard]] std::int64_t field_limit(const std::string& index);
  // Returns the reason, and maps nothing, if the server rejects one of the fields.
  std::optional<std::string> try_to_map(const std::string& index, const std::string& properties);
  // Makes the index typed, and maps the columns that it lacks. Throws RecordError if the server rejects a column.
  void extend(const std::string& index, std::span<const TableColumn> columns);
  // The `replaced` columns are about to lose their mappings.
  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const std::string& index, std::span<const TableColumn> columns,
                                                                 const std::set<std::string>& replaced = {});

 private:
  struct Cached {
    JsonDocument document;
    JsonValue mapping;
    std::string newest;            // behind an alias of several indexes
    std::int64_t field_limit = 0;  // until it is read
    bool is_hidden = false;
    bool has_json = false;
    bool is_loaded = false;
    bool is_typed = false;
  };

  Cached& load(const std::string& index);
  // Returns the reason if the server rejects a field.
  std::optional<std::string> put_mapping(const std::string& index, const std::string& body);

  Cluster& cluster_;
  const bool maps_unsigned_;
  std::map<std::string, Cached> cached_;
};

}  // namespace sluice::elasticsearch_sink
