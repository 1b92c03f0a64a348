// SPDX-License-Identifier: Apache-2.0
#include "sink_template.hpp"

SLUICE_PLUGIN("sink_template", SLUICE_PROJECT_VERSION, sink_template_connector::SinkTemplate);

// What `sluice explain CODE` prints. List the codes of the errors that back_end.cpp throws.
constexpr sluice::Code kExplainedCodes[] = {
    {"sink_template.rejected", sluice::CodeKind::kInvalidInput, "The back end rejected the record. The message gives its reason."},
};
SLUICE_CODES(kExplainedCodes);
