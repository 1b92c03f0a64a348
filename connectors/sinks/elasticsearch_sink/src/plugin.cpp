// SPDX-License-Identifier: Apache-2.0
#include "elasticsearch_sink.hpp"

SLUICE_PLUGIN("elasticsearch_sink", SLUICE_SDK_VERSION, sluice::elasticsearch_sink::ElasticsearchSink);
