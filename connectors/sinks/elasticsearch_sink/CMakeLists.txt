# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libcrypto pugixml)
sluice_connector(elasticsearch_sink DEPS fmt::fmt sluice_aws sluice_documents)
