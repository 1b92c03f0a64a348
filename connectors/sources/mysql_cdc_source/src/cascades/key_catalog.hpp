// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>

#include "ddl/foreign_key.hpp"
#include "server/server.hpp"

namespace sluice::mysql_cdc {

// False if the server logs the rows that foreign keys change.
[[nodiscard]] bool hides_cascades(const Server& server);

// Throws what a SELECT would. It waits for a migration that is committing, but not for LOCK TABLES.
void check_select(Server& server, std::string_view columns, const TableName& table);
// Its statement, for a ReadAhead.
[[nodiscard]] std::string select_check(const Connection& sql, std::string_view columns, const TableName& table);

// Reads foreign keys from the catalog. It caches each table, so it must not outlast a step of the stream. Throws mysql::ServerError.
class KeyCatalog {
 public:
  explicit KeyCatalog(Server& server) : server_(server) {}

  // What it usually asks about a table, for a ReadAhead.
  [[nodiscard]] static mysql::Statements queries(const Connection& sql, const TableName& table);
  // SHOW CREATE TABLE, or an empty text if the user has only column grants. It waits for a migration that is committing.
  [[nodiscard]] const std::string& statement(const TableName& table);
  // Adds the keys through which a change can reach the table, directly or through other tables.
  void add_lineage(const TableName& table, std::vector<ForeignKey>& found);

 private:
  struct KeyColumn {
    std::string data_type;
    std::string column_type;
    std::string collation;
    std::string expression;  // of a generated column, in lower case
  };
  using KeyColumns = std::map<std::string, KeyColumn>;

  [[nodiscard]] const std::vector<ForeignKey>& keys_of(const TableName& table);
  [[nodiscard]] std::vector<ForeignKey> visible_keys(const TableName& table);
  [[nodiscard]] const KeyColumns& columns_of(const TableName& table);
  void classify(ForeignKey& key);

  Server& server_;
  std::map<TableName, std::string> statements_;
  std::map<TableName, std::vector<ForeignKey>> keys_;
  std::map<TableName, KeyColumns> columns_;
};

}  // namespace sluice::mysql_cdc
