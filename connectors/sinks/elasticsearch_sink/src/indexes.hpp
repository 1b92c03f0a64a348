// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>

#include <sluice/mirror/table_target.hpp>

#include "documents.hpp"

namespace sluice::elasticsearch_sink {

// Manages whole indexes. A name may be an alias. Every function can be repeated after a failure.
class Indexes {
 public:
  Indexes(Cluster& cluster, BulkApi& api, Documents& documents) : cluster_(cluster), api_(api), documents_(documents) {}

  // Changes when the index is created again. Nothing if it is missing.
  [[nodiscard]] std::optional<std::string> identity(const std::string& index);
  // Creates the index as a first document would, with the same privileges and templates.
  void create(const std::string& index);
  // As of the last refresh. Nothing if the user may not read the index.
  [[nodiscard]] std::optional<bool> has_documents(const std::string& index);
  // False if the user may not read the index.
  [[nodiscard]] bool is_empty(const std::string& index);
  // Does nothing if the name is invalid or taken. Returns the reason if the server refuses.
  [[nodiscard]] std::optional<std::string> add_alias(const std::string& index, const std::string& alias);
  void remove_alias(const std::string& index, const std::string& alias);
  // Creates an empty index that stores documents without indexing them. Returns the reason if the user lacks the privilege.
  [[nodiscard]] std::optional<std::string> create_staging(const std::string& index);
  void drop_staging(const std::string& index);
  // Deletes the index, also behind an alias.
  void drop(const std::string& index);
  // Names an alias of the index other than `index` and `known`. Empty if there is none.
  [[nodiscard]] std::string other_alias(const std::string& index, const std::string& known);
  // Keeps the settings, mappings and aliases.
  void rename(const std::string& from, const std::string& to);

  // Maps the floating-point columns, unless the index has its own rule for them. Dynamic mapping would take `long` or `float`.
  void map_numbers(const std::string& index, std::span<const TableColumn> columns);
  // The columns whose field has a mapping for another type, from the owner or from dynamic mapping.
  [[nodiscard]] std::set<std::string> find_conflicts(const std::string& index, std::span<const TableColumn> columns);
  // A mapping cannot change. This creates a new index without the mappings of `fields`, and makes `index` an alias of it.
  // `fill` gets the new index's name before that.
  void replace(const std::string& index, const std::set<std::string>& fields, const std::function<void(const std::string&)>& fill);

 private:
  // Throws unless the status is 200. The result is valid until the next call.
  JsonValue call(std::string_view method, const std::string& path, std::string_view body = {});
  // The index behind an alias.
  [[nodiscard]] std::string concrete_name(const std::string& index);
  void refuse_serverless(const std::string& action);
  void clone(const std::string& from, const std::string& to);
  // In one step, deletes the index `from` and gives its aliases to `to`, along with `alias` unless that is empty.
  void hand_over(const std::string& from, const std::string& to, const std::string& alias);

  Cluster& cluster_;
  BulkApi& api_;
  Documents& documents_;
  JsonDocument response_;
};

}  // namespace sluice::elasticsearch_sink
