# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(definition_fuzz DEPS sluice::runtime_config Boost::json)
foreach(file diff document errc masking)
  target_sources(definition_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/runtime/definitions/${file}.cpp)
endforeach()
