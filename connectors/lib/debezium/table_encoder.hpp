// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <span>

#include <sluice/change/table_info.hpp>
#include "connectors/lib/cdc/envelope.hpp"
#include "connectors/lib/cdc/object_template.hpp"
#include "connectors/lib/debezium/field.hpp"
#include "connectors/lib/debezium/losses.hpp"

namespace sluice::debezium {

// A member of "source" that only one connector has.
struct SourceField {
  std::string_view type;
  std::string_view name;
  bool optional = false;
};

struct Table {
  std::string_view connector;  // "postgresql" or "mysql"
  std::span<const SourceField> source_fields;
  std::string database;
  TableId id;
  std::vector<Column> columns;
  std::string generation;  // of the positions
};

[[nodiscard]] std::string topic_of(const cdc::CaptureSettings& settings, const TableId& table);

// Writes the events of one table as Debezium and Kafka's JsonConverter do.
class TableEncoder final : public cdc::Encoder {
 public:
  using OnLoss = std::function<void(const std::string& column, Loss)>;

  // `on_loss` is called for each value of a new row that the encoding changes.
  TableEncoder(const cdc::CaptureSettings& settings, Table table, OnLoss on_loss);

  [[nodiscard]] cdc::Event event(const cdc::Change& change) override;
  [[nodiscard]] std::string key_header(const cdc::Tuple& row) const override;

 private:
  void write_schemas();
  void allow_nulls(const cdc::Tuple& row);
  // Begins the schema of a struct of those `fields_`. The caller may add members.
  JsonWriter& begin_struct(const std::vector<std::size_t>& fields, bool optional, std::string_view name_suffix, JsonWriter& json) const;
  Loss append_cell(const Field& field, const cdc::Cell& cell, std::string& out) const;
  void write_row(const cdc::Tuple* row, bool is_new, JsonWriter& json) const;
  [[nodiscard]] std::string key(const cdc::Tuple& row) const;

  const Settings& settings_;
  const Table table_;
  const OnLoss on_loss_;
  const std::string schema_name_;
  const std::string source_start_;  // an object with the first members of "source"
  const std::string quoted_database_;
  std::vector<Field> fields_;
  std::vector<std::size_t> key_;  // positions in `fields_`
  std::vector<std::size_t> row_;  // those that the column lists select
  cdc::ObjectTemplate key_template_;
  cdc::ObjectTemplate row_template_;
  std::string key_schema_;
  // The text before and after each event's "payload". Events share the start. Null and empty without schemas.
  std::shared_ptr<const std::string> value_start_;
  std::string value_end_;
};

}  // namespace sluice::debezium
