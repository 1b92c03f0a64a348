# SPDX-License-Identifier: Apache-2.0
if(TARGET sluice_mongodb)
  sluice_fuzzer(mongodb_columns_fuzz DEPS sluice_mongodb PkgConfig::re2)
  set(mongodb_source ${CMAKE_SOURCE_DIR}/connectors/sources/mongodb_source/src)
  target_include_directories(mongodb_columns_fuzz PRIVATE ${mongodb_source})
  foreach(part bson_value extended_json tables/column_declaration tables/column_value tables/declared_columns tables/row_key)
    target_sources(mongodb_columns_fuzz PRIVATE ${mongodb_source}/${part}.cpp)
  endforeach()
endif()
