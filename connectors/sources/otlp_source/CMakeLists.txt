# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libnghttp2)
sluice_connector(otlp_source DEPS sluice_otlp sluice_http_server PkgConfig::libnghttp2)
