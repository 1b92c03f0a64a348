# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libnghttp2)
sluice_fuzzer(otlp_fuzz DEPS sluice_otlp sluice_http_server PkgConfig::libnghttp2)
target_sources(otlp_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sources/otlp_source/src/export_call.cpp
                                 ${CMAKE_SOURCE_DIR}/connectors/sources/otlp_source/src/http2_server.cpp
                                 ${CMAKE_SOURCE_DIR}/connectors/sinks/otlp_sink/src/export_response.cpp)
