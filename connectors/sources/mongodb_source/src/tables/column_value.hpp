// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <sluice/values/storage.hpp>

#include "column_declaration.hpp"
#include "extended_json.hpp"

namespace sluice::mongodb_source {

// Converts BSON values for one declared column.
class ColumnValue {
 public:
  // `format` is that of a column of the type json.
  ColumnValue(const ColumnDeclaration& column, JsonFormat format)
      : storage_(values::Storage::of(column.type)), format_(format), is_id_(column.is_id) {}

  // Sets `text` to the value in PostgreSQL's text format, unless the result is kReplaced. It points into the document or this object.
  // `plain` is that of ValueObserver::observe.
  [[nodiscard]] values::Fit convert(const BsonValue& value, std::string_view plain, std::string_view& text);

 private:
  [[nodiscard]] values::Fit write(const BsonValue& value, std::string_view plain);
  [[nodiscard]] values::Fit write_number(const bson_value_t& value, std::string_view plain);
  [[nodiscard]] values::Fit write_date(bson_value_t value, std::string_view plain);
  void spell(const bson_value_t& value, std::string_view plain);

  values::Storage storage_;
  JsonFormat format_;
  bool is_id_;
  std::string text_;
  values::Value number_;
};

}  // namespace sluice::mongodb_source
