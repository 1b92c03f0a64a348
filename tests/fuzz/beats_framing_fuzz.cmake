# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(beats_framing_fuzz DEPS sluice::sdk fmt::fmt ZLIB::ZLIB)
target_sources(beats_framing_fuzz PRIVATE
  ${CMAKE_SOURCE_DIR}/connectors/sources/beats_source/src/lumberjack.cpp)
