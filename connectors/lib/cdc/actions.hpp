// SPDX-License-Identifier: Apache-2.0
// The arguments and responses of the change sources' actions `snapshot`, `tables`, `position` and `compare_catalog`.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <sluice/json_document.hpp>

#include "connectors/lib/cdc/name_pattern.hpp"
#include "connectors/lib/cdc/problem.hpp"

namespace sluice::cdc {

// Reads the arguments of `snapshot`. Every member throws RecordError for a bad argument.
class SnapshotRequest {
 public:
  static constexpr std::size_t kKeysMax = 1000;

  struct Dialect {
    const char* code;
    NamePattern::Syntax syntax;
    std::string_view container;  // "schema" or "database"
    std::string_view example;    // of a table's name
  };

  struct Table {
    std::string label;  // as the status shows it
    std::string container;
    std::string name;
  };

  // Converts the value of the key column at an index. Returns nothing if the value is not valid.
  using KeyValue = std::function<std::optional<std::string>(std::size_t, JsonValue)>;

  // `arguments` must outlive the request.
  SnapshotRequest(const Dialect& dialect, JsonValue arguments);

  // The positions of the requested tables. The argument is a label, or else a SQL name or pattern.
  [[nodiscard]] std::vector<std::size_t> select(const std::vector<Table>& captured) const;
  [[nodiscard]] bool has_keys() const { return arguments_["keys"].exists(); }
  [[nodiscard]] std::vector<std::vector<std::string>> keys(std::string_view table, const std::vector<std::string>& key_columns,
                                                           const KeyValue& convert) const;

 private:
  [[noreturn]] void reject(std::string text, std::string hint) const;

  Dialect dialect_;
  JsonValue arguments_;
};

// An entry in the response to `tables`.
struct ListedTable {
  struct Column {
    std::string name;
    bool key = false;
  };

  std::string schema;
  std::string name;
  std::string topic;
  std::string state;
  std::string own_members = "{}";  // a compact JSON object with the members that only this source has
  std::vector<Column> columns = {};
  std::vector<std::string> excluded = {};  // the columns that a comparison must leave out, if `compare_describe` shows them
};

// The response to `compare_catalog`.
struct CatalogCheck {
  struct Table {
    std::string schema;
    std::string name;
    Problem problem = {};  // why the user cannot read it
  };

  std::vector<Table> tables = {};      // those that the settings select
  std::vector<Problem> problems = {};  // why `tables` may be incomplete
  Problem replica_stopped = {};
  std::int64_t replica_lag_s = 0;

  [[nodiscard]] std::string json() const;
};

[[nodiscard]] std::string snapshot_response(const std::vector<std::string>& labels);
// `withheld` has the labels of tables that the settings select by their present names, and that are rightly not captured.
[[nodiscard]] std::string tables_response(const std::vector<ListedTable>& tables, const std::vector<std::string>& withheld = {});
[[nodiscard]] std::string position_response(std::int64_t current, std::int64_t stored, std::optional<std::uint64_t> compared = {});

}  // namespace sluice::cdc
