# SPDX-License-Identifier: Apache-2.0
# Compiles related libraries as one translation unit, so that the templates they share are instantiated and optimised once.
# See docs/adr/0054-build-time.md.

# sluice_large_unit(NAME [UNOPTIMISED] PATHS regex… [EXCEPT regex…]): moves the matching sources from their libraries into the library
# sluice_unit_NAME, which those libraries then link. The first unit that matches a source gets it.
function(sluice_large_unit name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "UNOPTIMISED" "" "PATHS;EXCEPT")
  list(JOIN arg_PATHS "|" included)
  list(JOIN arg_EXCEPT "|" excluded)
  set(unit sluice_unit_${name})
  add_library(${unit} STATIC)
  set_target_properties(${unit} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  if(arg_UNOPTIMISED AND CMAKE_BUILD_TYPE STREQUAL Release)
    target_compile_options(${unit} PRIVATE -O0)  # the precompiled header is valid only with optimisation
  else()
    sluice_use_pch(${unit} sluice_pch)
    set_property(GLOBAL APPEND PROPERTY SLUICE_OPTIMISED_UNITS ${unit})
  endif()

  get_property(libraries GLOBAL PROPERTY SLUICE_LIBRARIES)
  foreach(library IN LISTS libraries)
    get_property(sources TARGET ${library} PROPERTY SOURCES)
    set(moved)
    foreach(source IN LISTS sources)
      cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE path)
      if(path MATCHES "^(${included})" AND NOT (excluded AND path MATCHES "^(${excluded})"))
        list(APPEND moved ${source})
      endif()
    endforeach()
    if(moved)
      list(REMOVE_ITEM sources ${moved})
      set_target_properties(${library} PROPERTIES SOURCES "${sources}" LINKER_LANGUAGE CXX)
      target_sources(${unit} PRIVATE ${moved})
      foreach(property COMPILE_DEFINITIONS INCLUDE_DIRECTORIES)
        get_property(values TARGET ${library} PROPERTY ${property})
        set_property(TARGET ${unit} APPEND PROPERTY ${property} ${values})
      endforeach()
      get_property(dependencies TARGET ${library} PROPERTY LINK_LIBRARIES)
      target_link_libraries(${unit} PRIVATE ${library} ${dependencies})
      set_property(TARGET ${library} APPEND PROPERTY INTERFACE_LINK_LIBRARIES $<LINK_ONLY:${unit}>)
    endif()
  endforeach()
endfunction()

sluice_large_unit(transform PATHS runtime/transform/ runtime/changes/ EXCEPT runtime/transform/format/)
sluice_large_unit(core PATHS "core/(backup|bus|client|log|node|storage)/")
sluice_large_unit(plugin PATHS runtime/plugin/)
sluice_large_unit(pipeline PATHS runtime/pipeline/ runtime/store/)
sluice_large_unit(config UNOPTIMISED PATHS runtime/config/)
# Code that runs once for each record, or inside a benchmark's timed section, belongs in EXCEPT.
sluice_large_unit(control UNOPTIMISED
  PATHS runtime/app/ runtime/definitions/ runtime/placement/ runtime/api/kafka/groups/admin/
        "runtime/api/http/(api_(actions|authoring|connectors|definitions|problems|reload|topics)|console_routes|openapi/|preview_json|topics/topic_changes)"
        "runtime/api/kafka/handlers/(alter_|create_|delete_|describe_|topic_)"
  EXCEPT runtime/app/mirror/ runtime/app/commands/mirror/remote_table runtime/app/commands/offline/log_dump
         "runtime/app/commands/online/(json_text|online_records|text_input)" runtime/placement/kafka/migration
         "runtime/app/bench/(counting_storage|http_answerer|large_log|log_floor|log_run|pipe_bench|pipeline_run|raw_pair|samples|transform_bench|warm_memory)")
sluice_large_unit(api PATHS runtime/api/ runtime/app/ runtime/placement/)

# This code works mostly on whole batches. A third of clang's inlining threshold compiles it a quarter faster.
if(CMAKE_BUILD_TYPE STREQUAL Release AND CMAKE_CXX_COMPILER_ID MATCHES Clang)
  foreach(name unit_core unit_pipeline unit_api core_metadata core_partition core_vsr runtime_base sdk_http)
    target_compile_options(sluice_${name} PRIVATE -mllvm=-inline-threshold=75)
  endforeach()
endif()
set_target_properties(sluice_sdk PROPERTIES UNITY_BUILD_BATCH_SIZE 0)

# The linker keeps the first copy of an inline function or template. Objects precede archives, so the optimised copies win.
get_property(libraries GLOBAL PROPERTY SLUICE_LIBRARIES)
get_property(units GLOBAL PROPERTY SLUICE_OPTIMISED_UNITS)
foreach(library IN LISTS units libraries ITEMS sluice_sdk_pure sluice_sdk_http)
  target_sources(sluice PRIVATE $<TARGET_OBJECTS:${library}>)
endforeach()
