# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libcrypto libzstd pugixml)
sluice_connector(s3_source DEPS sluice_s3 sluice_readers PACKAGE s3)
