// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bson/bson.h>

namespace sluice::mongodb {

// Returns the filter of the documents that follow `id` in the order of `_id`. The caller owns it. The server answers it from the index.
//
// A plain $gt would match only the ids of the same type, and the index bound `min` never reaches MaxKey.
[[nodiscard]] inline bson_t* new_filter_after(const bson_value_t& id) {
  bson_t literal;
  bson_init(&literal);
  bson_append_value(&literal, "$literal", -1, &id);
  bson_t* const filter = BCON_NEW("$expr", "{", "$gt", "[", "$_id", BCON_DOCUMENT(&literal), "]", "}");
  bson_destroy(&literal);
  return filter;
}

}  // namespace sluice::mongodb
