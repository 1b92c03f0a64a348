# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(kafka_codec_fuzz DEPS sluice::core_client sluice::runtime_base)
foreach(file codec errc names)
  target_sources(kafka_codec_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/runtime/store/kafka/${file}.cpp)
endforeach()
