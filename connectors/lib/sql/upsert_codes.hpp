// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice::sql {

inline constexpr const char* kNoKeyCode = "sql.no_key";
inline constexpr const char* kRetryOrderCode = "sql.retry_order";
// For SLUICE_CODES.
inline constexpr Code kUpsertCodes[] = {
    {kNoKeyCode, CodeKind::kInvalidInput, "Rows in `upsert` mode have no key, so they are appended."},
    {kRetryOrderCode, CodeKind::kConflict,
     "A retried dead letter may have replaced a newer row. Check it, then run `sluice connector acknowledge`."}};

}  // namespace sluice::sql
