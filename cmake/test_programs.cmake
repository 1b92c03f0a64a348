# SPDX-License-Identifier: Apache-2.0
# Lets .ci/run list the GoogleTest programs before they are built, and run the tests of one program.

# Gives each program below `folder` a CTest directory, programs/NAME, and appends its name and sources to programs.tsv.
function(sluice_list_test_programs folder)
  get_property(test_files DIRECTORY ${folder} PROPERTY TEST_INCLUDE_FILES)
  set(programs)
  foreach(test_file IN LISTS test_files)
    string(REGEX REPLACE [[.*/([^/]+)(\[[0-9]+\]|_[0-9a-f]+)_include\.cmake$]] [[\1]] program ${test_file})
    if(NOT TARGET ${program})
      continue()
    endif()
    list(APPEND programs ${program})
    string(APPEND includes_of_${program} "include([==[${test_file}]==])\n")
  endforeach()
  list(REMOVE_DUPLICATES programs)
  foreach(program IN LISTS programs)
    file(WRITE ${CMAKE_BINARY_DIR}/programs/${program}/CTestTestfile.cmake "${includes_of_${program}}")
    get_target_property(sources ${program} SOURCES)
    list(TRANSFORM sources PREPEND ${folder}/ REGEX "^[^/]")
    list(JOIN sources "\t" sources)
    file(APPEND ${CMAKE_BINARY_DIR}/programs.tsv "${program}\t${sources}\n")
  endforeach()

  get_property(children DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
  foreach(child IN LISTS children)
    sluice_list_test_programs(${child})
  endforeach()
endfunction()

file(WRITE ${CMAKE_BINARY_DIR}/programs.tsv "")
sluice_list_test_programs(${CMAKE_SOURCE_DIR})
