// SPDX-License-Identifier: Apache-2.0
// Reads stored documents back, for the mirror engine.
#pragma once

#include <string>
#include <string_view>

#include <sluice/mirror/table_target.hpp>

#include "document.hpp"

namespace sluice::mongodb_sink {

// A JSON object from which Document::add makes the same fields. It has the `_id` only if that is a column.
[[nodiscard]] std::string row_json(const Document& document, const mirror::Table& table, const DatePaths& dates);

// The document's `_id` as text: a string as it is, and any other value in Extended JSON.
[[nodiscard]] std::string id_text(const Document& document);
// Returns {_id: value}. Throws RecordError.
[[nodiscard]] Document id_from_text(std::string_view text);

}  // namespace sluice::mongodb_sink
