// SPDX-License-Identifier: Apache-2.0
// Reads stored documents back, for the mirror engine.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/mirror/table_target.hpp>
#include <sluice/values/decoder.hpp>

#include "document.hpp"

namespace sluice::mongodb_sink {

class RowReader {
 public:
  // Both arguments must outlive the reader.
  RowReader(const mirror::Table& table, const DatePaths& dates);

  // A JSON object from which a put makes the same fields. It has the `_id` only if that is a column.
  [[nodiscard]] std::string json(const Document& document);

 private:
  struct Column {
    TypeKind kind;
    bool is_key;
    bool has_native_id;
    std::optional<values::Storage> storage;
  };

  [[nodiscard]] bool append_from_id(const Document& document, const bson_iter_t& field, const values::Storage& storage, std::string& out);

  const DatePaths& dates_;
  std::map<std::string_view, Column> columns_;
  JsonDocument key_;
  values::Decoder decoder_;
  values::Value value_;
};

// The document's `_id` as text: a string as it is, and any other value in Extended JSON.
[[nodiscard]] std::string id_text(const Document& document);
// Returns {_id: value}. Throws RecordError.
[[nodiscard]] Document id_from_text(std::string_view text);

}  // namespace sluice::mongodb_sink
