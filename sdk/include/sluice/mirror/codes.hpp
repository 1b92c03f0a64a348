// SPDX-License-Identifier: Apache-2.0
// The codes of the mirror engine, for SLUICE_CODES.
#pragma once

#include <sluice/compare/codes.hpp>
#include <sluice/connector/codes.hpp>

namespace sluice {

inline constexpr Code kMirrorCodes[] = {
    {"mirror.columns_changed", CodeKind::kInvalidInput,
     "A source table's columns changed. Repeat the migration at the target, or take a snapshot."},
    kCompareCodes[0],
    {"mirror.dropped", CodeKind::kRetry,
     "A table is gone at the source, and its copy keeps the old rows. Run `sluice connector acknowledge`."},
    {"mirror.encoded_values", CodeKind::kInvalidInput, "Debezium's values arrive unconverted. Set `input_format` to connect_json."},
    {"mirror.generated", CodeKind::kRetry, "A copy lacks a generated column that the source does not publish. Add it, or exclude it."},
    {"mirror.header", CodeKind::kInvalidInput, "A change event's sluice.table header cannot be read. Check that no transform changes it."},
    {"mirror.held", CodeKind::kRetry,
     "The target rejects a table's changes. They wait in the target and are retried; the other tables go on."},
    {"mirror.incomplete", CodeKind::kRetry, "A mirrored table lacks rows or values. Run `sluice connector snapshot` for it."},
    {"mirror.open_transaction", CodeKind::kRetry, "The sink has only part of a source transaction, and applies it once the rest arrives."},
    {"mirror.reloading", CodeKind::kRetry, "A table is being copied again. It keeps its old rows until the snapshot ends."},
    {"mirror.renamed", CodeKind::kRetry, "The source renamed a table. Rename it at the target, or set `create_tables`."},
    {"mirror.same_target", CodeKind::kRetry,
     "A table is not mirrored, because its target has the rows of another source table or program."},
    {"mirror.stale", CodeKind::kRetry, "A table takes no changes until the source has read it again."},
    {"mirror.state", CodeKind::kGiveUp, "The mirror's state in the target is missing or corrupt. Delete it and request a snapshot."},
    {"mirror.untracked", CodeKind::kRetry, "The sink may not create its tracking tables, so it cannot follow migrations. Grant CREATE."},
    {"mirror.values_lost", CodeKind::kRetry,
     "A target table lacks rows or values that it had. Follow the hint, then take a snapshot of the table."},
};

}  // namespace sluice
