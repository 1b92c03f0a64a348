// SPDX-License-Identifier: Apache-2.0
// The BSON types of described columns.
#pragma once

#include <optional>
#include <string_view>

#include <sluice/change/table.hpp>
#include <sluice/values/storage.hpp>

#include "document.hpp"

namespace sluice::mongodb_sink {

[[nodiscard]] values::Storage bson_storage(const Type& type);
// Nothing if the column's JSON is stored as it is, by Document::add. `dates` are those of the whole document.
[[nodiscard]] std::optional<values::Storage> native_storage(const TableColumn& column, const DatePaths& dates, bool has_database_text);
// True if MongoDB compares the stored values of one type with those of the other.
[[nodiscard]] bool are_comparable(const Type& one, const Type& other);
// Appends a value that was decoded for native_storage. Throws RecordError.
void add_native(Document& document, std::string_view name, const values::Value& value);

}  // namespace sluice::mongodb_sink
