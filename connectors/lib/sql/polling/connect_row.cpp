// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/polling/connect_row.hpp"

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

const debezium::Settings& jdbc_encodings(const debezium::Column& column) {
  static const debezium::Settings kUsual{.times = cdc::TimeMode::kConnect};
  static const debezium::Settings kMoney{.decimals = cdc::DecimalMode::kDouble};
  return column.type == debezium::Type::kMoney ? kMoney : kUsual;
}

}  // namespace

ConnectRow::ConnectRow(std::string table, const std::vector<std::optional<debezium::Column>>& columns, std::string error_code)
    : table_(std::move(table)), error_code_(std::move(error_code)) {
  std::string schemas;
  for (const std::optional<debezium::Column>& column : columns) {
    std::optional<debezium::Field>& field = fields_.emplace_back();
    if (!column) continue;
    std::string schema = field.emplace(*column, jdbc_encodings(*column)).schema;
    // Unlike Debezium, the JDBC source also writes a precision of 0.
    if (column->type == debezium::Type::kDecimal && column->precision == 0)
      schema.insert(schema.find('}'), R"(,"connect.decimal.precision":"0")");
    append_item(schemas, schema, ",");
  }
  start_ = fmt::format(R"({{"schema":{{"type":"struct","fields":[{}],"optional":false{}}},"payload":{{)", schemas,
                       table_.empty() ? "" : R"(,"name":)" + cdc::json_quote(table_));
}

std::string ConnectRow::encode(const cdc::Tuple& row) const {
  std::string out = start_;
  for (std::size_t i = 0; i < fields_.size(); ++i) {
    if (!fields_[i]) continue;
    if (out.size() > start_.size()) out += ',';
    out += fields_[i]->label;
    if (row[i].kind == cdc::Cell::Kind::kNull) {
      out += "null";
      continue;
    }
    const debezium::Column& column = fields_[i]->column;
    const debezium::Loss loss = debezium::append_scalar(column, jdbc_encodings(column), row[i].text, out);
    if (loss == debezium::Loss::kNone || loss == debezium::Loss::kFloatAsString) continue;
    throw FatalError(error_code_,
                     fmt::format("column {} of {} has a value that its Connect type cannot hold", quote(column.name),
                                 table_.empty() ? "the query" : "table " + quote(table_)),
                     {.hint = "Correct the value, or convert the column in a view or `query`. Then restart the connector."});
  }
  return out += "}}";
}

}  // namespace sluice::sql
