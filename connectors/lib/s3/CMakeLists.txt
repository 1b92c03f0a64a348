# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libcrypto libzstd pugixml)
sluice_connector_library(sluice_s3 sluice_aws)
