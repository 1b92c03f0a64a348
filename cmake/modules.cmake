# SPDX-License-Identifier: Apache-2.0
# Declares the daemon's modules, and links a program with some of them. See runtime/modules/README.md.

# sluice_module(NAME [NEEDS module…] [COMMANDS command…] [UNOPTIMISED regex…] [EXCEPT regex…] DEPS … PRIVATE_DEPS …): makes the current
# folder the library sluice::module_NAME. A program without the module explains its absence under COMMANDS. The release does not optimise
# the sources whose relative paths start with a match of UNOPTIMISED; code that runs once for each record belongs in EXCEPT.
function(sluice_module name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "NEEDS;COMMANDS;UNOPTIMISED;EXCEPT;DEPS;PRIVATE_DEPS")
  get_property(before GLOBAL PROPERTY SLUICE_LIBRARIES)
  sluice_add_subdirectories()
  list(TRANSFORM arg_NEEDS PREPEND sluice::module_ OUTPUT_VARIABLE needed)
  sluice_library(module_${name} DEPS ${arg_DEPS} PRIVATE_DEPS ${needed} ${arg_PRIVATE_DEPS})
  get_property(libraries GLOBAL PROPERTY SLUICE_LIBRARIES)
  list(REMOVE_ITEM libraries ${before})
  set_target_properties(${libraries} PROPERTIES SLUICE_MODULE ${name})
  foreach(property NEEDS COMMANDS UNOPTIMISED EXCEPT)
    set_property(TARGET sluice_module_${name} PROPERTY SLUICE_${property} ${arg_${property}})
  endforeach()
  set_property(GLOBAL APPEND PROPERTY SLUICE_ALL_MODULES ${name})
endfunction()

# sluice_select_modules(VARIABLE module…): sets VARIABLE to these modules and the modules that they need. `all` stands for every module.
function(sluice_select_modules variable)
  get_property(all GLOBAL PROPERTY SLUICE_ALL_MODULES)
  set(selected)
  foreach(name IN LISTS ARGN)
    if(name STREQUAL "all")
      list(APPEND selected ${all})
    elseif(name IN_LIST all)
      get_property(needs TARGET sluice_module_${name} PROPERTY SLUICE_NEEDS)
      sluice_select_modules(needed ${needs})
      list(APPEND selected ${needed} ${name})
    else()
      list(JOIN all ", " names)
      message(FATAL_ERROR "SLUICE_MODULES: there is no module '${name}'; use all, or some of ${names}")
    endif()
  endforeach()
  set(${variable} ${selected} PARENT_SCOPE)
endfunction()

# sluice_program(TARGET module…): the `sluice` program with these modules. Only the generated list depends on the selection, so all
# selections share their objects. The target's property SLUICE_ABSENT_MODULES lists the other modules.
function(sluice_program target)
  sluice_select_modules(selected ${ARGN})
  add_executable(${target} ${CMAKE_SOURCE_DIR}/runtime/app/main.cpp ${CMAKE_CURRENT_BINARY_DIR}/${target}_modules.cpp)
  target_link_libraries(${target} PRIVATE sluice::runtime_app)
  sluice_use_pch(${target} sluice_pch)

  set(declarations "")
  set(calls "")
  get_property(all GLOBAL PROPERTY SLUICE_ALL_MODULES)
  foreach(name IN LISTS all)
    if(name IN_LIST selected)
      target_link_libraries(${target} PRIVATE sluice::module_${name})
      string(APPEND declarations "Module ${name}_module();\n")
      string(APPEND calls "  register_module(${name}_module());\n")
    else()
      get_property(commands TARGET sluice_module_${name} PROPERTY SLUICE_COMMANDS)
      list(TRANSFORM commands REPLACE ".+" "\"\\0\"")
      list(JOIN commands ", " commands)
      string(APPEND calls "  register_absent_module({\"${name}\", {${commands}}});\n")
      set_property(TARGET ${target} APPEND PROPERTY SLUICE_ABSENT_MODULES ${name})
    endif()
  endforeach()
  file(CONFIGURE OUTPUT ${target}_modules.cpp @ONLY CONTENT
    "#include \"runtime/app/module.hpp\"\nnamespace sluice::app {\n@declarations@void register_modules() {\n@calls@}\n}\n")

  # The linker keeps the first copy of an inline function or template. Objects precede archives, so the optimised copies win.
  get_property(optimised GLOBAL PROPERTY SLUICE_OPTIMISED_LIBRARIES)
  foreach(library IN LISTS optimised)
    get_property(owner TARGET ${library} PROPERTY SLUICE_MODULE)
    if(NOT owner OR owner IN_LIST selected)
      target_sources(${target} PRIVATE $<TARGET_OBJECTS:${library}>)
    endif()
  endforeach()
endfunction()
