# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(forward_framing_fuzz DEPS sluice::sdk fmt::fmt)
target_sources(forward_framing_fuzz PRIVATE
  ${CMAKE_SOURCE_DIR}/connectors/sources/forward_source/src/entry.cpp
  ${CMAKE_SOURCE_DIR}/connectors/sources/forward_source/src/forward_session.cpp
  ${CMAKE_SOURCE_DIR}/connectors/sources/forward_source/src/msgpack.cpp)
