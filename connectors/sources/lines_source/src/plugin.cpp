// SPDX-License-Identifier: Apache-2.0
#include <sluice/listener/codes.hpp>

#include "lines_source.hpp"

constexpr sluice::Code kLinesSourceCodes[] = {
    {"lines.record_split", sluice::CodeKind::kInvalidInput,
     "A multiline record exceeded `max_line_bytes` or `multiline.max_lines`, and became several records. Raise the limit, and run "
     "`sluice connector acknowledge`."},
};

SLUICE_PLUGIN("lines_source", SLUICE_SDK_VERSION, sluice::lines_source::LinesSource);
SLUICE_CODES(kLinesSourceCodes, sluice::listeners::kListenerCodes);
