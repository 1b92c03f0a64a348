# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(forward_framing_fuzz DEPS sluice::sdk fmt::fmt OpenSSL::Crypto)
target_sources(forward_framing_fuzz PRIVATE
  ${CMAKE_SOURCE_DIR}/connectors/sources/forward_source/src/entry.cpp
  ${CMAKE_SOURCE_DIR}/connectors/sources/forward_source/src/forward_session.cpp
  ${CMAKE_SOURCE_DIR}/connectors/sources/forward_source/src/handshake.cpp
  ${CMAKE_SOURCE_DIR}/connectors/sources/forward_source/src/msgpack.cpp)
