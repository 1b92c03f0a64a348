# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(value_form_fuzz DEPS sluice::sdk)
target_sources(value_form_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/sdk/src/mirror/verify/value_form.cpp)
