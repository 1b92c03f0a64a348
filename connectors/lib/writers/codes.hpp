// SPDX-License-Identifier: Apache-2.0
// The codes that this library and its connectors share, for SLUICE_CODES.
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice {

inline constexpr Code kWriterCodes[] = {
    {"file.export", CodeKind::kGiveUp, "A row or a table cannot be written in the file's format. The message gives the cause."},
    {"file.no_payload", CodeKind::kInvalidInput, "A record without payload cannot be written in this format."},
};

}  // namespace sluice
