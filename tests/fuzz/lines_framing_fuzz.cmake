# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(lines_framing_fuzz DEPS sluice_readers)
target_sources(lines_framing_fuzz PRIVATE
  ${CMAKE_SOURCE_DIR}/connectors/sources/lines_source/src/line_session.cpp)
