// SPDX-License-Identifier: Apache-2.0
#include "hiredis_sink.hpp"

SLUICE_PLUGIN("hiredis_sink", "0.1.0", HiredisSink);
