// SPDX-License-Identifier: Apache-2.0
// Deletes the rows that a load's changed files had. See docs/internals/copy.md.
#pragma once

#include <string>
#include <vector>

#include <sluice/json_document.hpp>

#include "connectors/lib/sql/file_ledger.hpp"

namespace sluice::sql {

// The statements for the `deletions` of the survey's `list`. Throws if the table does not have the rows that the ledger has promised,
// or if a foreign key refers to one of them.
[[nodiscard]] std::vector<std::string> delete_file_rows(const FileLedger& ledger, const LedgerSettings& load, JsonValue list);

}  // namespace sluice::sql
