// SPDX-License-Identifier: Apache-2.0
#include "table_source.hpp"

SLUICE_PLUGIN("table_source", "1.0.0", TableSource);
