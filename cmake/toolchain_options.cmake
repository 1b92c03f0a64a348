# SPDX-License-Identifier: Apache-2.0
# Warnings, sanitizers, linker and compiler cache: everything that is a property of the build and not of a target.
# clang compiles about a fifth faster with jemalloc on huge pages. Only the compiler loads it.
find_library(SLUICE_COMPILER_MALLOC libjemalloc.so.2)
if(SLUICE_COMPILER_MALLOC AND NOT CMAKE_CROSSCOMPILING)
  set(compiler_malloc LD_PRELOAD=${SLUICE_COMPILER_MALLOC} MALLOC_CONF=thp:always)
endif()
find_program(SLUICE_CCACHE ccache)
if(SLUICE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_C_COMPILER_LAUNCHER ${SLUICE_CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER env ${compiler_malloc} CCACHE_SLOPPINESS=pch_defines,time_macros
      CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_PCH_EXTSUM=1 ${SLUICE_CCACHE})
endif()
find_program(SLUICE_MOLD mold)
if(SLUICE_MOLD)
  add_link_options(-fuse-ld=mold)
endif()

# What is built does not say in which folder, so that the compiler cache serves every clone.
add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)

add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wno-sign-conversion -Werror)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # gcc 12 reports false positives of these kinds inside the standard library and Boost.
  add_compile_options(-Wno-restrict -Wno-maybe-uninitialized -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread
                      -Wno-free-nonheap-object -Wno-dangling-pointer $<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage>)
  # A library's feature macros, such as _FILE_OFFSET_BITS, make gcc skip the precompiled header.
  add_compile_options(-Wno-error=invalid-pch)
else()
  # The precompiled header must not carry a time stamp, or the compiler cache never hits.
  add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:SHELL:-Xclang -fno-pch-timestamp>")
endif()

# libstdc++ waits on private futexes since GCC 16, and before that only with this macro. A wake-up of the other kind is lost, so a plugin's
# std::stop_callback would hang after the SDK has run it. The installed SDK gives the macro to plugins too.
set(SLUICE_PRIVATE_FUTEXES _GLIBCXX_HAVE_LINUX_FUTEX_PRIVATE)
add_compile_definitions(${SLUICE_PRIVATE_FUTEXES})

# The other build types check fmt's format strings at compile time. The check does not change the generated code.
if(CMAKE_BUILD_TYPE STREQUAL Release)
  add_compile_definitions(FMT_CONSTEVAL=)
endif()

if(SLUICE_SANITIZE)
  add_compile_options(-fsanitize=${SLUICE_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${SLUICE_SANITIZE})
  if(SLUICE_SANITIZE MATCHES "undefined")
    add_compile_options(-fno-sanitize-recover=all)
    # UBSan's tables need over a million relocations in a position-independent daemon, at every start.
    string(APPEND CMAKE_EXE_LINKER_FLAGS " -no-pie")
    if(CMAKE_CXX_COMPILER_ID MATCHES "Clang" AND CMAKE_GENERATOR STREQUAL "Ninja")
      # The relative path keeps the compiler cache valid across clones. ccache 4.7 knows only this spelling of the option.
      configure_file(${CMAKE_CURRENT_LIST_DIR}/ubsan_ignorelist.txt ubsan_ignorelist.txt COPYONLY)
      add_compile_options(-fsanitize-blacklist=ubsan_ignorelist.txt)
    endif()
  endif()
  if(SLUICE_SANITIZE MATCHES "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options(-Wno-tsan)
  endif()
endif()
if(SLUICE_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
if(SLUICE_MUTATIONS)
  add_compile_definitions(SLUICE_MUTATIONS)
endif()
