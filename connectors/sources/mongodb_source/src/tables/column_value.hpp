// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <sluice/values/storage.hpp>

#include "extended_json.hpp"

namespace sluice::mongodb_source {

// Converts BSON values for one declared column.
class ColumnValue {
 public:
  // `format` is that of a column of the type json.
  ColumnValue(const Type& type, JsonFormat format) : storage_(values::Storage::of(type)), format_(format) {}

  // Sets `text` to the value in PostgreSQL's text format, unless the result is kReplaced. It points into the document or this object.
  [[nodiscard]] values::Fit convert(const BsonValue& value, std::string_view& text);

 private:
  [[nodiscard]] values::Fit write(const BsonValue& value);
  [[nodiscard]] values::Fit write_number(const bson_value_t& value);
  [[nodiscard]] values::Fit write_date(bson_value_t value);

  values::Storage storage_;
  JsonFormat format_;
  std::string text_;
  values::Value number_;
};

}  // namespace sluice::mongodb_source
