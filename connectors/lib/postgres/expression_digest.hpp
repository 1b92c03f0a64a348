// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace sluice::postgres {

// SQL for a hash of a row of pg_attrdef. The parse tree has no column names, and reading it does not lock the table.
inline constexpr const char* kExpressionDigest =
    "hashtext(regexp_replace(adbin::text, ':(location|list_start|list_end) -?[0-9]+', '', 'g'))::oid";

}  // namespace sluice::postgres
