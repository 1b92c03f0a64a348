// SPDX-License-Identifier: Apache-2.0
#include "cdc_source.hpp"

SLUICE_PLUGIN("mysql_cdc_source", SLUICE_SDK_VERSION, sluice::mysql_cdc::CdcSource);
