# SPDX-License-Identifier: Apache-2.0
find_library(SLUICE_JQ_LIBRARY jq REQUIRED)
add_executable(sluice-jq exact_numbers.cpp interpreter.cpp library_check.cpp main.cpp prelude.cpp)
target_link_libraries(sluice-jq PRIVATE sluice::runtime_transform sluice::runtime_base ${SLUICE_JQ_LIBRARY})
# libjq must call the replacements in exact_numbers.cpp.
target_link_options(sluice-jq PRIVATE LINKER:--export-dynamic-symbol=jv_number_value LINKER:--export-dynamic-symbol=jv_parse_sized
                    LINKER:--export-dynamic-symbol=jv_number_with_literal)
sluice_use_pch(sluice-jq sluice_pch)
