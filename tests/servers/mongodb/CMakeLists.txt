# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmongoc-1.0)
sluice_server_gtest(mongodb_sink sink_test.cpp)
sluice_catalogue_test()
