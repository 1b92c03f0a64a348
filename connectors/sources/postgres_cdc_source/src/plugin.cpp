// SPDX-License-Identifier: Apache-2.0
#include "cdc_source.hpp"

SLUICE_PLUGIN("postgres_cdc_source", SLUICE_SDK_VERSION, sluice::postgres::CdcSource);
