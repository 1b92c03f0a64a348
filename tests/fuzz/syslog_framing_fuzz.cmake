# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(syslog_framing_fuzz)
target_sources(syslog_framing_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sources/syslog_source/src/framer.cpp)
