# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmongoc-1.0)
sluice_connector(mongodb_sink DEPS sluice_mongodb sluice_documents PACKAGE mongodb)
