// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>
#include <sluice/values/decoder.hpp>

namespace sluice::mirror {

// Reads a Type or a Storage of the Python SDK.
[[nodiscard]] Type decode_remote_type(JsonValue type);

// Decodes fields for the library's caller, and writes them as the typed JSON that sluice/mirror/values.py describes.
class ColumnDecoder {
 public:
  struct Column : StoredColumn {
    bool is_strict = false;    // the caller rejects a value that does not fit, and the engine does not know the column
    bool is_inferred = false;  // a value counts as exact only if a strict column would take it
  };

  // `columns` is an array of the Python SDK's StoredColumn.
  explicit ColumnDecoder(JsonValue columns);
  void read_notations(const TableSchema& source);
  // In a mirror, only the engine reads and restores a notation, so such a column cannot be strict.
  void leave_notations_to_engine(const Table& table);

  // Null if the column is not listed.
  [[nodiscard]] const Column* find(std::string_view name) const;
  [[nodiscard]] std::vector<StoredColumn> engine_columns() const;
  // Appends Field::typed, or else decodes the field first.
  [[nodiscard]] values::Fit append(const Column& column, const Field& field, std::string& out);

 private:
  std::map<std::string, Column, std::less<>> columns_;
  values::Decoder decoder_;
  values::Value value_;
};

}  // namespace sluice::mirror
