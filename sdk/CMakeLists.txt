# SPDX-License-Identifier: Apache-2.0
# What a plugin author installs. It uses nothing of the rest of the tree.
#   sluice::sdk_abi    the C headers
#   sluice::sdk_pure   durations, sizes, text, values, row blocks, retry arithmetic: no I/O, also for the runtime
#   sluice::sdk_http   the HTTP client and its URL parser, also for the runtime; the only user of libcurl
#   sluice::sdk        what connectors link: the C++ side with configuration and HTTP
#   sluice::sdk_mirror   the change protocol and the mirror engine
#   sluice::sdk_listener the socket loop and the base class of sources that listen on TCP or UDP
#   sluice::sdk_testing  drivers for tests of connectors and hosts
add_library(sluice_sdk_abi INTERFACE)
add_library(sluice::sdk_abi ALIAS sluice_sdk_abi)
target_include_directories(sluice_sdk_abi INTERFACE $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)

# Each ABI header compiles alone, as C11 and as C++20. A header that does not breaks the build.
set(sluice_abi_probes)
file(GLOB abi_headers CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/include include/sluice/abi/*.h)
foreach(header IN LISTS abi_headers)
  string(MAKE_C_IDENTIFIER ${header} probe)
  foreach(language c cpp)
    set(file ${CMAKE_CURRENT_BINARY_DIR}/abi_probe/${probe}.${language})
    file(CONFIGURE OUTPUT ${file} CONTENT "#include <${header}>\n\nextern const int ${probe}_${language};\nconst int ${probe}_${language} = 1;\n")
    list(APPEND sluice_abi_probes ${file})
  endforeach()
endforeach()
add_library(sluice_abi_headers_alone OBJECT ${sluice_abi_probes})
target_link_libraries(sluice_abi_headers_alone PRIVATE sluice::sdk_abi)
set_target_properties(sluice_abi_headers_alone PROPERTIES C_STANDARD 11 CXX_STANDARD 20 UNITY_BUILD OFF)

# Everything of the SDK may end up in a plugin, which exports one symbol only, and must do as C++20 what authors compile as C++20 or later.
function(sluice_sdk_library name)
  add_library(sluice_${name} STATIC ${ARGN})
  add_library(sluice::${name} ALIAS sluice_${name})
  target_include_directories(sluice_${name} PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
  target_compile_features(sluice_${name} PUBLIC cxx_std_20)
  set_target_properties(sluice_${name} PROPERTIES CXX_STANDARD 20 CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
  sluice_use_pch(sluice_${name} sluice_plugin_pch)
endfunction()

find_package(ZLIB REQUIRED)

file(GLOB sdk_pure_sources CONFIGURE_DEPENDS src/blocks/*.cpp src/pure/*.cpp src/values/*.cpp)
sluice_sdk_library(sdk_pure ${sdk_pure_sources})
target_link_libraries(sluice_sdk_pure PRIVATE ZLIB::ZLIB)

file(GLOB sdk_http_sources CONFIGURE_DEPENDS src/curl/*.cpp)
sluice_sdk_library(sdk_http ${sdk_http_sources})
target_link_libraries(sluice_sdk_http PUBLIC sluice::sdk_pure PRIVATE CURL::libcurl)

file(GLOB sdk_sources CONFIGURE_DEPENDS src/*.cpp src/http/*.cpp src/paging/*.cpp)
sluice_sdk_library(sdk ${sdk_sources})
target_link_libraries(sluice_sdk PUBLIC sluice::sdk_abi sluice::sdk_pure sluice::sdk_http PRIVATE ZLIB::ZLIB)
# It needs what only a plugin defines (SLUICE_PLUGIN), so it must stay an archive member of its own.
set_source_files_properties(src/entry.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_compile_definitions(sluice_sdk PUBLIC SLUICE_SDK_VERSION="${SLUICE_VERSION}" PRIVATE BOOST_JSON_NO_LIB BOOST_JSON_STATIC_LINK)

# The change protocol without the engine, for bundled connectors. Authors get its objects in sdk_mirror.
file(GLOB sdk_change_sources CONFIGURE_DEPENDS src/change/*.cpp)
sluice_sdk_library(sdk_change ${sdk_change_sources})
target_link_libraries(sluice_sdk_change PUBLIC sluice::sdk PRIVATE fmt::fmt-header-only)

# It contains the parts of fmt and xxHash that it uses, so that authors need not install them.
file(GLOB_RECURSE sdk_mirror_sources CONFIGURE_DEPENDS src/mirror/*.cpp)
sluice_sdk_library(sdk_mirror ${sdk_mirror_sources} $<TARGET_OBJECTS:sluice_sdk_change>)
target_link_libraries(sluice_sdk_mirror PUBLIC sluice::sdk Threads::Threads PRIVATE $<BUILD_INTERFACE:fmt::fmt-header-only>)
target_include_directories(sluice_sdk_mirror SYSTEM PRIVATE ${xxhash_INCLUDE_DIRS})

# Authors need OpenSSL for it, but not Boost or fmt.
file(GLOB sdk_listener_sources CONFIGURE_DEPENDS src/listener/*.cpp)
sluice_sdk_library(sdk_listener ${sdk_listener_sources})
target_link_libraries(sluice_sdk_listener PUBLIC sluice::sdk OpenSSL::SSL OpenSSL::Crypto Threads::Threads
  PRIVATE $<BUILD_INTERFACE:Boost::headers> $<BUILD_INTERFACE:fmt::fmt-header-only>)

add_subdirectory(src/mirror_library)

file(GLOB sdk_testing_sources CONFIGURE_DEPENDS testing/*.cpp)
sluice_sdk_library(sdk_testing ${sdk_testing_sources})
target_include_directories(sluice_sdk_testing PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/testing/include>)
target_link_libraries(sluice_sdk_testing PUBLIC sluice::sdk Threads::Threads)

# `cmake --install BUILD --component sdk`: headers, libraries and find_package(sluice-sdk).
include(CMakePackageConfigHelpers)
foreach(name abi pure http mirror listener testing)
  set_target_properties(sluice_sdk_${name} PROPERTIES EXPORT_NAME sdk_${name})
endforeach()
set_target_properties(sluice_sdk PROPERTIES EXPORT_NAME sdk)
target_compile_definitions(sluice_sdk_pure INTERFACE $<INSTALL_INTERFACE:${SLUICE_PRIVATE_FUTEXES}>)
if(SLUICE_SANITIZE)
  # Objects with and without a sanitizer do not go together.
  target_compile_options(sluice_sdk_abi INTERFACE $<INSTALL_INTERFACE:-fsanitize=${SLUICE_SANITIZE}>)
  target_link_options(sluice_sdk_abi INTERFACE $<INSTALL_INTERFACE:-fsanitize=${SLUICE_SANITIZE}>)
endif()
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/sluice-sdk)
install(TARGETS sluice_sdk_abi sluice_sdk_pure sluice_sdk_http sluice_sdk sluice_sdk_mirror sluice_sdk_listener sluice_sdk_testing
  EXPORT sluice-sdk-targets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT sdk)
install(DIRECTORY include/sluice testing/include/sluice DESTINATION include COMPONENT sdk)
install(EXPORT sluice-sdk-targets NAMESPACE sluice:: DESTINATION ${package_dir} COMPONENT sdk)
configure_package_config_file(cmake/sluice-sdk-config.cmake.in ${CMAKE_CURRENT_BINARY_DIR}/sluice-sdk-config.cmake INSTALL_DESTINATION ${package_dir})
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/sluice-sdk-config-version.cmake VERSION ${SLUICE_VERSION} COMPATIBILITY AnyNewerVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/sluice-sdk-config.cmake ${CMAKE_CURRENT_BINARY_DIR}/sluice-sdk-config-version.cmake
  cmake/sluice_add_connector.cmake cmake/plugin.version DESTINATION ${package_dir} COMPONENT sdk)
install(DIRECTORY blog examples DESTINATION share/sluice COMPONENT sdk USE_SOURCE_PERMISSIONS PATTERN __pycache__ EXCLUDE)

# The daemon runs Python plugins with this copy of the Python SDK, and authors install it from there with pip.
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/share/sluice)
file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/python ${CMAKE_BINARY_DIR}/share/sluice/python SYMBOLIC)
install(DIRECTORY python DESTINATION share/sluice COMPONENT daemon PATTERN __pycache__ EXCLUDE)
