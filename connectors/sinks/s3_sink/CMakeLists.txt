# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libcrypto libzstd pugixml)
sluice_connector(s3_sink DEPS sluice_s3 sluice_readers sluice_writers sluice_offsets sluice_upserts sluice_tables ZLIB::ZLIB ${SNAPPY_LIBRARY} ${CCTZ_LIBRARY} PACKAGE s3)
