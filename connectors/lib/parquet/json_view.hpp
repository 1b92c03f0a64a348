// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/blocks/block.hpp>
#include <sluice/change/type.hpp>
#include <sluice/json_document.hpp>

#include "connectors/lib/parquet/bridge.h"

namespace sluice::parquet {

// Writes the values of an Arrow array as JSON. It borrows the array. Throws std::runtime_error.
class JsonView {
 public:
  // `nanoseconds` is null, or the same array with INT96 timestamps as nanoseconds modulo 2^64.
  JsonView(const ArrowSchema& schema, const ArrowArray& array, const ArrowArray* nanoseconds);

  // `scratch` is used to check embedded JSON.
  void append(std::int64_t index, JsonDocument& scratch, std::string& out) const;
  // Makes each value of a struct end with the members of the compact JSON object `last_members`.
  // It writes the JSON between the values once, which is faster than a JsonWriter for each row.
  void write_template(std::string_view last_members);
  // The names of a struct's members if each of them is a scalar other than JSON, and no two are equal. Otherwise it is empty.
  [[nodiscard]] std::vector<std::string> scalar_names() const;
  // Gives such a struct's members as the cells of a block. They point into the array, or into the member's string of `texts`.
  void read_cells(std::int64_t index, JsonDocument& scratch, std::span<std::string> texts, std::span<blocks::Cell> cells) const;
  // The member of a struct with that name, or null.
  [[nodiscard]] const JsonView* member(std::string_view name) const;
  // The members of a struct whose value is the JSON document `null`. append writes it like a missing value.
  [[nodiscard]] std::vector<std::string_view> json_nulls(std::int64_t index) const;
  // Makes a member of type JSON, or a list of that type, one of strings. `at_any_depth` does so for all JSON inside the member.
  void quote_json(std::string_view name, bool at_any_depth);
  // The type of the values that append writes. `nanoseconds` is the schema of the constructor's array of that name.
  [[nodiscard]] Type type(const ArrowSchema* nanoseconds) const;

 private:
  enum class Form : std::uint8_t {
    kNull,
    kBool,
    kSigned,
    kUnsigned,
    kReal,
    kDecimal,
    kText,
    kJson,
    kBytes,
    kUuid,
    kDate,
    kTime,
    kTimestamp,
    kDictionary,
    kList,
    kMap,
    kStruct,
  };
  // How the bytes of a value, or the elements of a list, are found.
  enum class Layout : std::uint8_t { kFixed, kOffsets, kView };

  void quote_documents();
  void read_format(std::string_view format);
  [[nodiscard]] bool read_parameterized_format(std::string_view format);
  [[nodiscard]] Type scalar_type() const;
  [[nodiscard]] bool is_null(std::int64_t index) const;
  [[nodiscard]] std::int64_t integer_at(int buffer, std::int64_t slot) const;
  [[nodiscard]] std::uint64_t unsigned_at(std::int64_t slot) const;
  [[nodiscard]] std::string_view bytes_at(std::int64_t slot) const;
  [[nodiscard]] std::pair<std::int64_t, std::int64_t> range_at(std::int64_t slot) const;
  [[nodiscard]] std::string_view text_at(std::int64_t slot) const;
  [[nodiscard]] blocks::Cell cell_at(std::int64_t index, JsonDocument& scratch, std::string& text) const;
  void append_real(std::int64_t slot, std::string& out) const;
  void append_text(std::int64_t slot, JsonDocument& scratch, std::string& out) const;
  void append_quoted(std::int64_t slot, std::string& out) const;
  void append_container(std::int64_t slot, JsonDocument& scratch, std::string& out) const;

  const ArrowArray* array_;
  const ArrowArray* nanoseconds_;
  std::string_view name_;
  std::string before_value_;  // of a struct's member
  std::string after_values_;  // of a struct
  Form form_ = Form::kNull;
  Layout layout_ = Layout::kFixed;
  std::int64_t width_ = 0;  // the bytes of a value or an offset, or the elements of a list of fixed size
  int scale_ = 0;
  int precision_ = 0;
  bool zoned_ = false;
  bool is_duration_ = false;
  std::vector<JsonView> children_;
};

}  // namespace sluice::parquet
