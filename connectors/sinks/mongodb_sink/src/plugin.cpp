// SPDX-License-Identifier: Apache-2.0
#include "mongodb_sink.hpp"

SLUICE_PLUGIN("mongodb_sink", SLUICE_SDK_VERSION, sluice::mongodb_sink::MongodbSink);
