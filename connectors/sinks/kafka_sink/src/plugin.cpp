// SPDX-License-Identifier: Apache-2.0
#include "kafka_sink.hpp"

SLUICE_PLUGIN("kafka_sink", SLUICE_SDK_VERSION, sluice::kafka::KafkaSink);
