// SPDX-License-Identifier: Apache-2.0
#include "kafka_source.hpp"

SLUICE_PLUGIN("kafka_source", SLUICE_SDK_VERSION, sluice::kafka::KafkaSource);
