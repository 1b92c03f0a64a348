// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/polling/connect_row.hpp"

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

const debezium::Settings& jdbc_encodings(const debezium::Column& column) {
  static const debezium::Settings kUsual{.times = cdc::TimeMode::kConnect};
  static const debezium::Settings kMoney{.decimals = cdc::DecimalMode::kDouble};
  return column.type == debezium::Type::kMoney ? kMoney : kUsual;
}

// Unlike Debezium, the JDBC source also writes a precision of 0.
void write_with_zero_precision(JsonValue schema, JsonWriter& json) {
  json.begin_object();
  for (const JsonValue member : schema) {
    json.key(member.key());
    if (member.kind() == JsonKind::kObject) {
      write_with_zero_precision(member, json);
    } else {
      json.value(member);
    }
  }
  if (schema["scale"].exists()) json.key("connect.decimal.precision").string("0");
  json.end_object();
}

}  // namespace

ConnectRow::ConnectRow(std::string table, const std::vector<std::optional<debezium::Column>>& columns, std::string error_code)
    : table_(std::move(table)), error_code_(std::move(error_code)) {
  JsonWriter json(schema_, JsonWriter::Text::kUnchecked);
  json.begin_object().key("type").string("struct").key("fields").begin_array();
  for (const std::optional<debezium::Column>& column : columns) {
    std::optional<debezium::Field>& field = fields_.emplace_back();
    quoted_names_.push_back(column ? cdc::json_quote(column->name) : "");
    if (!column) continue;
    const std::string& schema = field.emplace(*column, jdbc_encodings(*column)).schema;
    if (column->type == debezium::Type::kDecimal && column->precision == 0) {
      JsonDocument document;
      write_with_zero_precision(document.parse(schema), json);
    } else {
      json.raw(schema);
    }
  }
  json.end_array().key("optional").boolean(false);
  if (!table_.empty()) json.key("name").string(table_);
  json.end_object();
}

std::string ConnectRow::encode(const cdc::Tuple& row) const {
  std::string out;
  out.reserve(2 * schema_.size());
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().raw_key(R"("schema")").raw(schema_).raw_key(R"("payload")").begin_object();
  for (std::size_t i = 0; i < fields_.size(); ++i) {
    if (!fields_[i]) continue;
    json.raw_key(quoted_names_[i]);
    if (row[i].kind == cdc::Cell::Kind::kNull) {
      json.null();
      continue;
    }
    const debezium::Column& column = fields_[i]->column;
    const debezium::Loss loss = debezium::append_scalar(column, jdbc_encodings(column), row[i].text, json.next_value());
    if (loss == debezium::Loss::kNone || loss == debezium::Loss::kFloatAsString) continue;
    throw FatalError(error_code_,
                     fmt::format("column {} of {} has a value that its Connect type cannot hold", quote(column.name),
                                 table_.empty() ? "the query" : "table " + quote(table_)),
                     {.hint = "Correct the value, or convert the column in a view or `query`. Then restart the connector."});
  }
  json.end_object().end_object();
  return out;
}

}  // namespace sluice::sql
