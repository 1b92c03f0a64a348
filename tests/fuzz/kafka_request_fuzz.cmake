# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(kafka_request_fuzz DEPS sluice::runtime_kafka_protocol PkgConfig::isal)
