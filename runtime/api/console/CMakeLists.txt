# SPDX-License-Identifier: Apache-2.0
include(${CMAKE_SOURCE_DIR}/cmake/embed_files.cmake)
sluice_library(runtime_console)

find_file(SLUICE_CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js DOC "The UMD build of Chart.js 3")
if(NOT SLUICE_CHART_JS)
  message(FATAL_ERROR "The console needs Chart.js 3: install libjs-chart.js with scripts/setup.sh, or set SLUICE_CHART_JS")
endif()

set(web ${CMAKE_CURRENT_SOURCE_DIR}/web)
file(GLOB_RECURSE files CONFIGURE_DEPENDS RELATIVE ${web} ${web}/*.html ${web}/*.css ${web}/*.js ${web}/*.svg)
list(TRANSFORM files REPLACE ".+" "\\0=${web}/\\0")
sluice_embed_files(sluice_runtime_console console_files ${files} vendor/chart.js=${SLUICE_CHART_JS})
