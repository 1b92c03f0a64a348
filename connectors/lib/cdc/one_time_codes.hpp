// SPDX-License-Identifier: Apache-2.0
// The codes of a OneTimeRead whose database has snapshots, for SLUICE_CODES.
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice::cdc {

inline constexpr const char* kSnapshotInterrupted = "snapshot.interrupted";
inline constexpr const char* kSnapshotMixed = "snapshot.mixed";
inline constexpr const char* kSnapshotRestarted = "snapshot.restarted";

inline constexpr Code kOneTimeCodes[] = {
    {kSnapshotInterrupted, CodeKind::kGiveUp,
     "A one-time read has started over five times, and has lost its snapshot again. Fix the cause and run it again, or use change "
     "capture, which continues after a failure."},
    {kSnapshotMixed, CodeKind::kInvalidInput,
     "The tables of a one-time read come from several snapshots. A table was added or requested after the others had been read, or the "
     "read was interrupted and cannot start over without `truncate_events`."},
    {kSnapshotRestarted, CodeKind::kRetry,
     "A one-time read was interrupted, and has started over so that all tables show one moment. A truncate event precedes each table."},
};

}  // namespace sluice::cdc
