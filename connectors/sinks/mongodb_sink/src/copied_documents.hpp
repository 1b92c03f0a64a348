// SPDX-License-Identifier: Apache-2.0
// The rows of a table that stands for a MongoDB collection. Each one is stored as the document that it holds.
#pragma once

#include <span>
#include <string>

#include <sluice/mirror/table_target.hpp>

#include "document.hpp"

namespace sluice::mongodb_sink {

[[nodiscard]] bool holds_copied_documents(const mirror::Table& table);
// The text of the column `_id`. Throws RecordError.
[[nodiscard]] std::string key_of_document(const Document& document);
// These return {_id: value}. They throw RecordError.
[[nodiscard]] Document id_of_copied_key(std::string_view key);
[[nodiscard]] Document id_of_copied_row(std::span<const mirror::Field> key);
// Returns the document of a put. Throws RecordError.
[[nodiscard]] Document copied_document(const mirror::RowOperation& operation);
// Returns the row from which copied_document() makes this document.
[[nodiscard]] std::string copied_row(const Document& document);

}  // namespace sluice::mongodb_sink
