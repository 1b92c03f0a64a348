// SPDX-License-Identifier: Apache-2.0
// Converts between the values of change events and the text that the comparison reads from a database.
#pragma once

#include <string>
#include <string_view>

#include <sluice/compare/value_form.hpp>
#include <sluice/values/decoder.hpp>

namespace sluice::compare {

// Describes a column that holds the event values of `source`.
[[nodiscard]] Column event_column(const Column& source);
// The text that the source database gives for `value`, which is not null. The result may point into `buffer`.
[[nodiscard]] std::string_view compared_text(const Column& column, JsonValue value, std::string& buffer);
// Appends a canonical key value as JSON, spelled like `sample`, which is another value of the column.
void append_event_value(const Column& column, std::string_view canonical, JsonValue sample, std::string& out);

// Writes the arrays of one column as PostgreSQL's to_json does.
class ArrayJson {
 public:
  explicit ArrayJson(const Type& type);

  // Valid until the next call.
  [[nodiscard]] std::string_view of(JsonValue array);

 private:
  void append(const values::Value& value);

  values::Storage storage_;
  values::Decoder decoder_;
  values::Value value_;
  std::string text_;
};

// Gives a value of such a column the padding of PostgreSQL's char(n). `length` counts only if the column's type, a domain, does not show
// it.
void add_padding(const Column& column, int length, std::string& text);

}  // namespace sluice::compare
