# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.25)
project(sink_template VERSION 0.1.0 LANGUAGES CXX)

find_package(sluice-sdk REQUIRED)
include(CTest)
add_compile_options(-Wall -Wextra)
# A library of the back end: find_package it above and name its target here, as in DEPS PkgConfig::hiredis.
sluice_add_connector(sink_template)

if(PROJECT_IS_TOP_LEVEL)
  sluice_package_connector(sink_template CONTACT "Nobody yet <nobody@localhost>")
endif()
