# SPDX-License-Identifier: Apache-2.0
find_library(SLUICE_JQ_LIBRARY jq REQUIRED)
add_executable(sluice-jq exact_numbers.cpp interpreter.cpp library_check.cpp main.cpp prelude.cpp unchanged_reads.cpp)
target_link_libraries(sluice-jq PRIVATE sluice::runtime_transform sluice::runtime_base ${SLUICE_JQ_LIBRARY} ${CMAKE_DL_LIBS})
# libjq must call the replacements in exact_numbers.cpp and unchanged_reads.cpp.
target_link_options(sluice-jq PRIVATE LINKER:--export-dynamic-symbol=jv_*)
sluice_use_pch(sluice-jq sluice_pch)
