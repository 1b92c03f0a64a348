// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include <sluice/blocks/block.hpp>
#include <sluice/json_document.hpp>

#include "connectors/lib/parquet/file_layout.hpp"
#include "connectors/lib/parquet/row.hpp"

namespace sluice::parquet {

inline constexpr std::int64_t kExactInDouble = std::int64_t{1} << 53;
// A JSON array of the columns that may hold JSON's null. In them, a null is that document, and nested documents are text.
inline constexpr std::string_view kJsonNullsHeader = "sluice.json_nulls";

// How to treat the columns that nothing describes.
struct InferenceRules {
  bool infer_types = false;                  // a string can be a time, and a value that does not fit keeps its original
  const TypesByPath* known_types = nullptr;  // these take precedence over the first value
};

// Converts JSON objects to rows, and infers the columns that a schema lacks. One thread at a time.
class RowConverter {
 public:
  explicit RowConverter(std::size_t max_columns) : max_columns_(max_columns) {}

  // Returns `schema` itself, or an extended copy. In the second case, rows that were converted earlier, and `row`, must be converted again.
  // Throws RecordError if a value does not fit its column, unless that keeps originals.
  // `json_nulls` is the value of kJsonNullsHeader, or empty.
  [[nodiscard]] SchemaPtr convert(const SchemaPtr& schema, JsonValue object, Row& row, std::string_view json_nulls = {},
                                  InferenceRules rules = {});
  // Appends the next cell of each cursor to `row`, as the value of a struct's member. Returns false, and leaves the cursors and the row
  // unusable, unless every value fits its column exactly as that is.
  [[nodiscard]] bool append_cells(const Schema& schema, std::span<const ColumnId> members, std::span<blocks::Cursor> cursors, Row& row);

 private:
  [[nodiscard]] Schema& draft();
  [[nodiscard]] const Column& column(ColumnId id) const { return (*schema_)[id]; }
  void add(ColumnId id, JsonValue value, unsigned depth);
  [[nodiscard]] bool add_cell(ColumnId id, const blocks::Cell& cell);
  [[nodiscard]] bool add_parsed_cell(ColumnId id, const blocks::Cell& cell);
  void add_members(ColumnId id, JsonValue object, unsigned depth);
  void add_member(ColumnId id, JsonValue value, unsigned depth);
  void add_keeping_original(ColumnId id, JsonValue value, unsigned depth);
  void add_original(ColumnId id, JsonValue object);
  void add_null(ColumnId id);
  // Stores the nearest value, or throws.
  void add_misfit(ColumnId id, JsonValue value);
  void add_nearest(ColumnId id, JsonKind kind, std::string_view text);
  void add_absent_names(std::uint64_t serial);
  void add_entries(ColumnId id, JsonValue object, unsigned depth);
  void add_pair(ColumnId id, JsonValue pair, unsigned depth);
  void add_array_text(ColumnId id, JsonValue value);
  [[nodiscard]] bool add_array_items(ColumnId id, std::string_view text);
  [[nodiscard]] bool add_scalar(ColumnId id, JsonKind kind, std::string_view text);
  [[nodiscard]] bool add_inferred_integer(ColumnId id, std::string_view text);
  [[nodiscard]] bool add_inferred_time(ColumnId id, std::string_view text);
  [[nodiscard]] bool add_time(ColumnId id, JsonKind kind, std::string_view text);
  [[nodiscard]] bool add_binary(ColumnId id, std::string_view text);
  void add_json(ColumnId id, JsonValue value);
  [[nodiscard]] bool add_json_text(ColumnId id, std::string_view text);
  template <typename T>
  bool add_fixed(ColumnId id, const std::optional<T>& value);
  bool add_bytes(ColumnId id, std::string_view bytes);
  [[nodiscard]] ColumnId find_member(ColumnId parent, std::size_t position, std::string_view name);
  [[nodiscard]] bool keeps_original(ColumnId id) const;
  [[nodiscard]] Type first_type(ColumnId id, JsonValue value) const;
  void infer(ColumnId id, JsonValue value, unsigned depth);
  [[noreturn]] void reject(ColumnId id, JsonValue value) const;

  std::size_t max_columns_;
  InferenceRules rules_;
  const Schema* schema_ = nullptr;
  std::shared_ptr<Schema> draft_;
  Row* row_ = nullptr;
  JsonValue object_;
  std::vector<std::uint64_t> seen_in_;  // for each column, the last JSON object that had it
  std::uint64_t objects_ = 0;
  JsonDocument embedded_;
  JsonDocument header_;
  JsonValue json_nulls_;
  bool has_json_text_ = false;      // the current column is among json_nulls_
  std::optional<values::Fit> fit_;  // of the current column, if that keeps originals
  values::Value nearest_;
  std::string item_;
  std::vector<std::string> printed_;  // for each cursor, the buffer of a typed cell's text
  std::deque<JsonDocument> cell_documents_;
  std::size_t parsed_cells_ = 0;  // of the current row
};

}  // namespace sluice::parquet
