# SPDX-License-Identifier: Apache-2.0
sluice_server_gtest(syslog_source source_test.cpp)
sluice_catalogue_test()
