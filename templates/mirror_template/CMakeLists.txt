# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.25)
project(mirror_template VERSION 0.1.0 LANGUAGES CXX)

find_package(sluice-sdk REQUIRED)
include(CTest)
add_compile_options(-Wall -Wextra)
# For the database's client library, call find_package here and add its target to DEPS.
sluice_add_connector(mirror_template DEPS sluice::sdk_mirror)

if(PROJECT_IS_TOP_LEVEL)
  sluice_add_mirror_conformance(mirror_template tests/conformance.py)
  sluice_package_connector(mirror_template CONTACT "Nobody yet <nobody@localhost>")
endif()
