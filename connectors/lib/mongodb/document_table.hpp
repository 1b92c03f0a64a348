// SPDX-License-Identifier: Apache-2.0
// The table that stands for a collection in change events. docs/internals/change-protocol.md specifies its columns and keys.
#pragma once

#include <bson/bson.h>

#include <optional>
#include <string>
#include <string_view>

#include <sluice/change/collections.hpp>

namespace sluice::mongodb {

[[nodiscard]] bool is_uuid(const bson_value_t& value);
// Appends the form with hyphens. The value must be a UUID.
void append_uuid(const bson_value_t& value, std::string& out);
// Appends a finite number. A whole one has the digits of the equal integer.
void append_double(double number, std::string& out);

// Returns the key of an `_id`, as UTF-8 text that is never empty. Ids that MongoDB tells apart get different keys. A whole number has the
// same key in every numeric type, because a replacement can change that type.
[[nodiscard]] std::string key_of_id(const bson_value_t& id);
// Like key_of_id(), but equal numbers have the same text also if they have a fraction, unless they are inside a document.
[[nodiscard]] std::string join_key(const bson_value_t& id);
// Returns the BSON of {_id: value}, or nothing if key_of_id() gives this text for no value.
[[nodiscard]] std::optional<std::string> id_of_key(std::string_view key);

}  // namespace sluice::mongodb
