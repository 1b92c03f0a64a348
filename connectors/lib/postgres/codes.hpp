// SPDX-License-Identifier: Apache-2.0
// The codes that this library and its connectors share, for SLUICE_CODES.
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice {

inline constexpr Code kPostgresCodes[] = {
    {"postgres.connection", CodeKind::kRetry,
     "The connection to PostgreSQL failed. Check the server, its address, the login and pg_hba.conf."},
    {"postgres.setup", CodeKind::kRetry,
     "A PostgreSQL setting, privilege, table or column is missing. The connector continues once it is fixed."},
    {"postgres.sql", CodeKind::kRetry, "PostgreSQL rejected a statement. The message includes the SQLSTATE."},
    {"postgres.state", CodeKind::kGiveUp,
     "The stored state belongs to another plugin, table or cursor. Restore the settings, or run `sluice state reset KEY`."},
};

}  // namespace sluice
