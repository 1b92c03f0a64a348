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
    target_compile_options(${unit} PRIVATE -O0)
    sluice_use_pch(${unit} sluice_unoptimised_pch)
  else()
    sluice_use_pch(${unit} sluice_pch)
    set_property(GLOBAL APPEND PROPERTY SLUICE_OPTIMISED_LIBRARIES ${unit})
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

sluice_large_unit(transform PATHS codec/value/ runtime/transform/ runtime/changes/)
sluice_large_unit(core PATHS "core/(backup|bus|client|log|node|storage)/")
sluice_large_unit(plugin PATHS runtime/plugin/)
sluice_large_unit(pipeline PATHS runtime/pipeline/ runtime/store/)
sluice_large_unit(config UNOPTIMISED PATHS runtime/config/)
sluice_large_unit(copy UNOPTIMISED PATHS runtime/app/commands/copy/)
# Code that runs once for each record belongs in EXCEPT.
sluice_large_unit(control UNOPTIMISED
  PATHS runtime/app/ runtime/definitions/ runtime/placement/
        "runtime/api/http/(api_(actions|authoring|connectors|definitions|problems|reload|topics)|console_routes|openapi/|preview_json|topic_changes)"
  EXCEPT runtime/app/commands/offline/log_dump "runtime/app/commands/online/(json_text|online_records|text_input)")
sluice_large_unit(api PATHS runtime/api/ runtime/app/)

get_property(modules GLOBAL PROPERTY SLUICE_ALL_MODULES)
foreach(name IN LISTS modules)
  foreach(property UNOPTIMISED EXCEPT)
    get_property(paths TARGET sluice_module_${name} PROPERTY SLUICE_${property})
    list(TRANSFORM paths PREPEND runtime/modules/${name}/ OUTPUT_VARIABLE paths_${property})
  endforeach()
  if(paths_UNOPTIMISED)
    sluice_large_unit(${name}_control UNOPTIMISED PATHS ${paths_UNOPTIMISED} EXCEPT ${paths_EXCEPT})
    set_target_properties(sluice_unit_${name}_control PROPERTIES SLUICE_MODULE ${name})
  endif()
  sluice_large_unit(${name} PATHS runtime/modules/${name}/)
  set_target_properties(sluice_unit_${name} PROPERTIES SLUICE_MODULE ${name})
endforeach()

# This code works mostly on whole batches. A third of clang's inlining threshold compiles it a quarter faster.
if(CMAKE_BUILD_TYPE STREQUAL Release AND CMAKE_CXX_COMPILER_ID MATCHES Clang)
  foreach(name unit_core unit_pipeline unit_api unit_kafka_api unit_kafka_backend unit_mirror unit_bench
               core_metadata core_partition core_vsr runtime_base sdk_http)
    target_compile_options(sluice_${name} PRIVATE -mllvm=-inline-threshold=75)
  endforeach()
endif()
set_target_properties(sluice_sdk PROPERTIES UNITY_BUILD_BATCH_SIZE 0)

# sluice_program() links these first.
get_property(libraries GLOBAL PROPERTY SLUICE_LIBRARIES)
set_property(GLOBAL APPEND PROPERTY SLUICE_OPTIMISED_LIBRARIES ${libraries} sluice_sdk_pure sluice_sdk_http)
