// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sluice/change/columns_header.hpp>
#include <sluice/change_event.hpp>

#include "connectors/lib/cdc/cell.hpp"
#include "connectors/lib/cdc/object_template.hpp"

namespace sluice::cdc {

// Encodes rows as JSON objects, without loss. The values are in PostgreSQL's text format.
class RowJson {
 public:
  explicit RowJson(std::span<const ColumnEntry> columns, std::string collations = {});

  void append_row(const Tuple& row, std::string& out) const { append_object(row, /*key_only=*/false, out); }
  void append_key(const Tuple& row, std::string& out) const { append_object(row, /*key_only=*/true, out); }
  // The JSON value of one column.
  [[nodiscard]] std::string value(std::size_t column, const Cell& cell) const;
  // The JSON array for the envelope's member "unchanged". Empty if the row has all its values.
  [[nodiscard]] std::string unchanged_columns(const Tuple& row) const;
  // Nothing if the table has no key.
  [[nodiscard]] std::optional<std::string> key(const Tuple& row) const;
  [[nodiscard]] const std::vector<ColumnDescription>& columns() const { return columns_; }
  // The value of kColumnsHeader.
  [[nodiscard]] const std::string& header(bool full_schema) const { return full_schema ? full_header_ : short_header_; }
  // The value of kCollationsHeader, if there is one.
  [[nodiscard]] const std::string& collations() const { return collations_; }

 private:
  void append_cell(std::size_t column, const Cell& cell, std::string& out) const;
  void append_object(const Tuple& row, bool key_only, std::string& out) const;
  void append_partial_object(const Tuple& row, bool key_only, std::string& out) const;

  std::string full_header_;
  std::string short_header_;
  std::vector<ColumnDescription> columns_;
  std::string collations_;
  ObjectTemplate row_template_;
  ObjectTemplate key_template_;
  bool has_key_ = false;
};

}  // namespace sluice::cdc
