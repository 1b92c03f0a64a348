# SPDX-License-Identifier: Apache-2.0
# `cmake --install BUILD --component daemon`: programs, plugins and the unit; `--component sdk` is in sdk/ and templates/.
get_property(absent_modules TARGET sluice PROPERTY SLUICE_ABSENT_MODULES)
if(absent_modules)
  install(CODE "message(FATAL_ERROR \"An installation needs every module, but this build leaves some out. \"
    \"Run scripts/setup.sh --build && cmake --preset release && cmake --build --preset release --target product\")" COMPONENT daemon)
endif()
install(TARGETS sluice sluice-plugin-host sluice-jq RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT daemon)
# A library in lib/sluice/lib replaces the system's. Unlike RUNPATH, a program's RPATH also applies to its plugins.
foreach(program sluice sluice-plugin-host)
  set_target_properties(${program} PROPERTIES INSTALL_RPATH "$ORIGIN/../lib/sluice/lib" BUILD_WITH_INSTALL_RPATH ON)
  target_link_options(${program} PRIVATE LINKER:--disable-new-dtags)
endforeach()
configure_file(sluice-librdkafka.sh ${CMAKE_BINARY_DIR}/bin/sluice-librdkafka COPYONLY)
install(PROGRAMS sluice-librdkafka.sh DESTINATION ${CMAKE_INSTALL_BINDIR} RENAME sluice-librdkafka COMPONENT daemon)
# The unit names the prefix that is installed to, which may be given only then.
install(CODE "set(CMAKE_INSTALL_BINDIR \"${CMAKE_INSTALL_BINDIR}\")
configure_file(\"${CMAKE_CURRENT_SOURCE_DIR}/sluice.service.in\"
  \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/systemd/system/sluice.service\" @ONLY)" COMPONENT daemon)
install(FILES ${CMAKE_SOURCE_DIR}/LICENSE DESTINATION share/doc/sluice COMPONENT daemon)
include(manual.cmake)
install(FILES sluice.toml.example DESTINATION share/sluice COMPONENT daemon)
install(FILES sluice.bash-completion DESTINATION share/bash-completion/completions RENAME sluice COMPONENT daemon)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/deploy DESTINATION share/sluice COMPONENT daemon PATTERN README.md EXCLUDE)

get_property(missing_libraries GLOBAL PROPERTY SLUICE_MISSING_LIBRARIES)
if(missing_libraries)
  list(REMOVE_DUPLICATES missing_libraries)
  list(JOIN missing_libraries ", " missing_libraries)
  install(CODE "message(WARNING \"This build lacks the connectors that need ${missing_libraries}. \"
    \"Run scripts/setup.sh --build, then configure and build again.\")" COMPONENT daemon)
endif()

add_custom_command(OUTPUT sluice.1.gz DEPENDS sluice make_man_page.py
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/make_man_page.py $<TARGET_FILE:sluice> ${SLUICE_VERSION} sluice.1.gz)
add_custom_target(man_page ALL DEPENDS sluice.1.gz)
foreach(program sluice sluice-plugin-host sluice-jq sluice-librdkafka)
  if(NOT program STREQUAL sluice)
    file(CREATE_LINK sluice.1.gz ${CMAKE_CURRENT_BINARY_DIR}/${program}.1.gz SYMBOLIC)
  endif()
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${program}.1.gz DESTINATION share/man/man1 COMPONENT daemon)
endforeach()

# The notices of header-only libraries and scripts that are compiled into the programs.
foreach(package libcli11-dev libvalijson-dev libjs-chart.js)
  file(REAL_PATH /usr/share/doc/${package}/copyright notice)
  install(FILES ${notice} DESTINATION share/doc/sluice/third-party RENAME ${package}.copyright COMPONENT daemon OPTIONAL)
endforeach()

set(SLUICE_MAINTAINER "The Sluice authors <sluice@example.org>" CACHE STRING "Maintainer of the Debian packages; the default is a placeholder")
string(TIMESTAMP package_date "%a, %d %b %Y %H:%M:%S +0000" UTC)
configure_file(debian/changelog.in changelog @ONLY)
execute_process(COMMAND gzip -9 --no-name --force --keep ${CMAKE_CURRENT_BINARY_DIR}/changelog COMMAND_ERROR_IS_FATAL ANY)

# Makes an install component a Debian package, with the files that Debian policy requires.
macro(sluice_debian_package component name section summary)
  string(TOUPPER ${component} upper)
  list(APPEND CPACK_COMPONENTS_ALL ${component})
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${name})
  set(CPACK_DEBIAN_${upper}_PACKAGE_SECTION ${section})
  set(CPACK_DEBIAN_${upper}_PACKAGE_SOURCE sluice)
  set(CPACK_DEBIAN_${upper}_DESCRIPTION "${summary}
Sluice runs source and sink connectors and moves their records through a
durable, replicated log.")
  install(FILES debian/copyright ${CMAKE_CURRENT_BINARY_DIR}/changelog.gz DESTINATION share/doc/${name} COMPONENT ${component})
endmacro()

# `cpack` in a build directory with target `product` built makes the Debian packages (-G DEB) and the archive (-G External).
set(CPACK_GENERATOR DEB External)
set(CPACK_PACKAGE_VERSION ${SLUICE_VERSION})
set(CPACK_PACKAGE_CONTACT "${SLUICE_MAINTAINER}")
set(CPACK_PACKAGE_DIRECTORY ${CMAKE_BINARY_DIR}/packages)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
sluice_debian_package(daemon sluice net "connector runtime with its own durable log")
sluice_debian_package(sdk sluice-sdk libdevel "headers, libraries and templates for building Sluice connectors")
set(CPACK_DEBIAN_DAEMON_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_DAEMON_PACKAGE_DEPENDS "passwd, tzdata, libgsf-1-114, libcurl4 (>= ${SLUICE_CURL_MINIMUM})")
set(CPACK_DEBIAN_DAEMON_PACKAGE_SUGGESTS "python3-pip")  # for sluice-librdkafka
set(CPACK_DEBIAN_SDK_PACKAGE_DEPENDS "sluice (= ${SLUICE_VERSION}), cmake (>= 3.25), libcurl4-openssl-dev (>= ${SLUICE_CURL_MINIMUM}), libssl-dev, zlib1g-dev, libgtest-dev, libgmock-dev")
set(CPACK_DEBIAN_SDK_PACKAGE_SUGGESTS "python3, iproute2")  # for share/sluice/blog/check_post.py
set(CPACK_DEBIAN_DAEMON_PACKAGE_CONTROL_EXTRA "${CMAKE_CURRENT_SOURCE_DIR}/debian/postinst;${CMAKE_CURRENT_SOURCE_DIR}/debian/prerm")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

# One more package for each PACKAGE of sluice_connector(), so that the daemon does not depend on every client library.
get_property(connector_packages GLOBAL PROPERTY SLUICE_CONNECTOR_PACKAGES)
list(REMOVE_DUPLICATES connector_packages)
foreach(package IN LISTS connector_packages)
  string(TOUPPER ${package} component)
  sluice_debian_package(${package} sluice-${package} net "Sluice connectors for ${package}")
  set(CPACK_DEBIAN_${component}_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_${component}_PACKAGE_DEPENDS "sluice (= ${SLUICE_VERSION}), libcurl4 (>= ${SLUICE_CURL_MINIMUM})")
endforeach()
foreach(component DELTA ICEBERG)
  set(CPACK_DEBIAN_${component}_PACKAGE_SHLIBDEPS OFF)
  set(CPACK_DEBIAN_${component}_PACKAGE_DEPENDS "sluice (= ${SLUICE_VERSION}), python3 (>= 3.11), python3-venv")
endforeach()

add_library(sluice_archive_paths SHARED archive/paths.c)
target_link_libraries(sluice_archive_paths PRIVATE sluice_sdk_abi)
add_library(sluice_archive_compat SHARED archive/compat.c)
install(TARGETS sluice_archive_paths sluice_archive_compat LIBRARY DESTINATION lib/sluice/lib COMPONENT archive EXCLUDE_FROM_ALL)
set(CPACK_EXTERNAL_PACKAGE_SCRIPT ${CMAKE_CURRENT_SOURCE_DIR}/archive/package.cmake)
set(CPACK_SLUICE_BUILD ${CMAKE_BINARY_DIR})
set(CPACK_SLUICE_PYTHON ${Python3_EXECUTABLE})
set(CPACK_SLUICE_COMPONENTS ${CPACK_COMPONENTS_ALL} archive)
# scikit-build-core installs only this component; see pyproject.toml.
if(SKBUILD)
  install(CODE "set(ENV{SLUICE_CMAKE} \"${CMAKE_COMMAND}\")
    execute_process(COMMAND \"${Python3_EXECUTABLE}\" -B \"${CMAKE_CURRENT_SOURCE_DIR}/archive/stage_wheel.py\"
    \"${CMAKE_BINARY_DIR}\" \"${SKBUILD_DATA_DIR}\" ${CPACK_SLUICE_COMPONENTS} COMMAND_ERROR_IS_FATAL ANY)" COMPONENT wheel EXCLUDE_FROM_ALL)
endif()
include(CPack)
