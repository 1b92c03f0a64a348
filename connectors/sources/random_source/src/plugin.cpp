// SPDX-License-Identifier: Apache-2.0
#include "random_source.hpp"

constexpr sluice::Code kRandomSourceCodes[] = {
    {"random_source.state", sluice::CodeKind::kGiveUp,
     "random_source cannot read its state: the key belonged to another source before. Run `sluice state reset`."},
};

SLUICE_PLUGIN("random_source", SLUICE_SDK_VERSION, sluice::random_source::RandomSource);
SLUICE_CODES(kRandomSourceCodes);
