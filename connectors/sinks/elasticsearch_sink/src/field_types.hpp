// SPDX-License-Identifier: Apache-2.0
// The mapping and the storage of each column type. `field` is the field's mapping on the server, and may be missing. No I/O.
//
// A boolean or date keeps its type. A decimal of up to 18 digits without a fraction is a long, and an inferred integer up to 2^53 is a
// double. A UUID or time of day is a keyword, and the time has no trailing zeros in its fraction. Bytes are binary, with their base64 text
// in NAME.keyword. A list has the mapping of its items, so `exists` does not find an empty one. NaN and a year outside 1 to 9999 do not
// fit.
//
// In a query, a time without a fraction means that whole second. Sorting by a timestamp and by NAME.nanos gives the exact order.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <sluice/change/table.hpp>
#include <sluice/json_document.hpp>
#include <sluice/values/storage.hpp>

#include "connectors/lib/documents/index_headers.hpp"

namespace sluice::elasticsearch_sink {

using documents::find_field;

// How a new string member of a JSON value is mapped.
enum class StringMembers : std::uint8_t {
  kKeyword,
  kText,
  // For a collection, whose decimals and dates are strings. A member whose first value has such a form is sorted by value, and keeps
  // every string in NAME.keyword and NAME.text. Digits without a fraction are more often a code, so their value is in NAME.number.
  kByValue,
};

struct MemberMapping {
  std::string json;
  int fields = 1;  // with the subfields
};

// The type inside any lists, which have no mapping of their own.
[[nodiscard]] const Type& item_type(const Type& type);
// True if the sink has chosen the mapping.
[[nodiscard]] bool is_own_field(JsonValue field);
// True for the object of a JSON value whose members the sink maps.
[[nodiscard]] bool is_json_object(JsonValue field);
// True if the field is such an object or has one inside.
[[nodiscard]] bool has_json_members(JsonValue field);
// The mapping of a new member of a JSON value. `type` is the server's, and `first` is the first value of a string.
[[nodiscard]] MemberMapping member_mapping(std::string_view type, StringMembers strings, std::string_view first);
// True if the sink has chosen the mapping for another type.
[[nodiscard]] bool is_outdated_field(JsonValue field, const Type& type);
// Nothing if the values are sent as they arrive, because the type is unknown or the owner has chosen another.
[[nodiscard]] std::optional<values::Storage> field_storage(JsonValue field, const Type& type);
// The storage of a single value of an undescribed field. Nothing unless the sink has chosen the mapping.
[[nodiscard]] std::optional<values::Storage> inferred_storage(JsonValue field);
// The `properties` object of the columns that the index's `mapping` lacks, or "".
[[nodiscard]] std::string missing_properties(JsonValue mapping, std::span<const TableColumn> columns, bool maps_unsigned);

}  // namespace sluice::elasticsearch_sink
