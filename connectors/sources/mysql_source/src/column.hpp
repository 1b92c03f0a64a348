// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/change/columns_header.hpp>

#include "connectors/lib/cdc/cell.hpp"
#include "connectors/lib/debezium/column.hpp"
#include "settings.hpp"

namespace sluice::mysql_source {

// A column of a result, and the conversion of its values.
//
// Values are written as for PostgreSQL, and the header postgres.columns lists their types. Integers, BIT, YEAR, FLOAT and DOUBLE are
// numbers, but BIGINT UNSIGNED and BIT(64) are strings. DATETIME and TIMESTAMP are ISO 8601, the latter in UTC. Binary strings and
// geometries are \x00ff. Any other value, including DECIMAL and JSON, is a string with the server's text.
class Column {
 public:
  explicit Column(const MYSQL_FIELD& field);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool is_nullable() const { return is_nullable_; }
  [[nodiscard]] bool is_number() const;
  [[nodiscard]] bool is_date() const { return type_ == MYSQL_TYPE_DATE; }
  [[nodiscard]] bool is_zoned() const { return type_ == MYSQL_TYPE_TIMESTAMP; }
  [[nodiscard]] bool is_point_in_time() const { return is_date() || is_zoned() || type_ == MYSQL_TYPE_DATETIME; }
  // False if the server sorts the values in another way than it compares them with their text.
  [[nodiscard]] bool can_be_cursor() const { return is_number() || is_point_in_time() || is_text(); }
  [[nodiscard]] bool is_text() const;

  // The item for a select list.
  [[nodiscard]] std::string expression(const Settings& settings) const;
  // Converts a value of that item to PostgreSQL's text format. The result may point into `scratch`.
  [[nodiscard]] cdc::Cell cell(std::string_view text, const Settings& settings, std::string& scratch) const;
  // The column's entry in cdc::kColumnsHeader.
  [[nodiscard]] cdc::ColumnEntry header_entry(int key_position, const Settings& settings) const;
  // The type that Kafka Connect's JDBC source gives the column.
  [[nodiscard]] debezium::Column connect_column() const;

 private:
  [[nodiscard]] int integer_bytes() const;

  std::string name_;
  enum_field_types type_;
  bool is_nullable_;
  bool is_unsigned_;
  bool is_enumeration_;
  bool is_binary_;
  int length_;
  int scale_;
  int precision_;  // of a decimal
};

}  // namespace sluice::mysql_source
