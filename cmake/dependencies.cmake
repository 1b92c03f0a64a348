# SPDX-License-Identifier: Apache-2.0
# Every third-party package of the product, from Debian. docs/adr/ says why each one.
find_package(Threads REQUIRED)
if(POLICY CMP0167)
  cmake_policy(SET CMP0167 NEW)  # Boost's own package configuration
endif()
find_package(Boost 1.81 REQUIRED COMPONENTS json url)
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
# CURLOPT_QUICK_EXIT is the newest option in use. Options are not symbols, so dpkg-shlibdeps cannot derive this minimum.
set(SLUICE_CURL_MINIMUM 7.87.0)
find_package(CURL ${SLUICE_CURL_MINIMUM} REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(ZLIB REQUIRED)
find_package(Python3 REQUIRED COMPONENTS Interpreter)
find_package(PkgConfig REQUIRED)
pkg_check_modules(tomlplusplus REQUIRED IMPORTED_TARGET tomlplusplus)
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(lz4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(isal REQUIRED IMPORTED_TARGET libisal)
find_package(Snappy REQUIRED)
# Only RE2's libraries are looked up: its compiler flags on Debian 12 include -std=c++11, and the static queries of pkg_check_modules take
# half a minute on Debian 13.
execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --libs-only-L --libs-only-l re2 OUTPUT_VARIABLE re2_libraries COMMAND_ERROR_IS_FATAL ANY)
separate_arguments(re2_libraries UNIX_COMMAND "${re2_libraries}")
add_library(PkgConfig::re2 INTERFACE IMPORTED)
target_link_libraries(PkgConfig::re2 INTERFACE ${re2_libraries})
find_library(CCTZ_LIBRARY cctz REQUIRED)
find_package(CLI11 REQUIRED)
find_path(VALIJSON_INCLUDE_DIR valijson/validator.hpp REQUIRED)
find_package(prometheus-cpp REQUIRED COMPONENTS core)
find_package(GTest REQUIRED)
find_package(SQLite3 REQUIRED)
