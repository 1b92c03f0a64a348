# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(kafka_codec_fuzz DEPS sluice::runtime_store sluice::runtime_base)
target_sources(kafka_codec_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/runtime/modules/kafka_backend/store/codec.cpp)
