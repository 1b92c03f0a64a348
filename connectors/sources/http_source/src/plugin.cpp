// SPDX-License-Identifier: Apache-2.0
#include "http_source.hpp"

SLUICE_PLUGIN("http_source", SLUICE_SDK_VERSION, sluice::http_source::HttpSource);
