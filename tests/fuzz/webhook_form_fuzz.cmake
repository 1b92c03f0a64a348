# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(webhook_form_fuzz DEPS sluice::sdk Boost::json)
target_sources(webhook_form_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sources/webhook_source/src/form.cpp
                                         ${CMAKE_SOURCE_DIR}/connectors/sources/webhook_source/src/joined_objects.cpp)
