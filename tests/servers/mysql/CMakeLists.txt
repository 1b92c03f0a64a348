# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmariadb)
sluice_server_gtest(mysql_sink sink_test.cpp)
sluice_catalogue_test()
