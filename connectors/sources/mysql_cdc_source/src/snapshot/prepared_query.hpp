// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "binlog/column.hpp"
#include "binlog/row.hpp"
#include "settings.hpp"

namespace sluice::mysql_cdc {

// Reads a view or a user's query. A prepared statement gives its columns without running, and sends all digits of a FLOAT.
// Every function throws mysql::ServerError or ConnectorError.
class PreparedQuery {
 public:
  PreparedQuery(Connection& sql, std::string_view text);
  PreparedQuery(const PreparedQuery&) = delete;
  PreparedQuery& operator=(const PreparedQuery&) = delete;
  // Ends the connection if rows are left.
  ~PreparedQuery();

  [[nodiscard]] const Columns& columns() const { return columns_; }
  // Makes the server send each TIMESTAMP in UTC, whatever the session's zone. `view` is the quoted name if the query reads a whole view.
  // Throws RecordError if the statement cannot be a subquery.
  void select_in_utc(std::string_view text, std::string_view view);
  void execute();
  // Returns false after the last row.
  [[nodiscard]] bool next(Row& row);

 private:
  struct Value {
    std::string text = std::string(128, '\0');
    double real = 0;
    unsigned long length = 0;
    my_bool is_null = 0;
    bool has_digits = false;  // a BIT is sent as a decimal number
  };

  void prepare(std::string_view text);
  void check(bool succeeded);
  void bind_values();
  void append_value(std::size_t index, std::string& out) const;

  Connection& sql_;
  std::unique_ptr<MYSQL_STMT, my_bool (*)(MYSQL_STMT*)> statement_{nullptr, mysql_stmt_close};
  Columns columns_;
  std::vector<Value> values_;
  std::vector<MYSQL_BIND> bindings_;
  bool is_running_ = false;
};

}  // namespace sluice::mysql_cdc
