# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(rdkafka libcrypto pugixml)
sluice_connector_library(sluice_kafka PkgConfig::rdkafka sluice_aws ${CMAKE_DL_LIBS})
target_link_options(sluice_kafka INTERFACE LINKER:-z,nodelete)  # see Client::~Client
