// SPDX-License-Identifier: Apache-2.0
#include "postgres_sink.hpp"

SLUICE_PLUGIN("postgres_sink", SLUICE_SDK_VERSION, sluice::postgres::PostgresSink);
