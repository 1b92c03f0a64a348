// SPDX-License-Identifier: Apache-2.0
#include "polling_source.hpp"

SLUICE_PLUGIN("postgres_source", SLUICE_SDK_VERSION, sluice::postgres::PollingSource);
