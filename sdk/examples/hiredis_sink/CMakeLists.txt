# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.25)
project(hiredis_sink LANGUAGES CXX)

find_package(sluice-sdk REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(hiredis REQUIRED IMPORTED_TARGET hiredis)
include(CTest)
sluice_add_connector(hiredis_sink DEPS PkgConfig::hiredis)
