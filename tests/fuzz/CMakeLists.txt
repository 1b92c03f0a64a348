# SPDX-License-Identifier: Apache-2.0
if(NOT SLUICE_FUZZ)
  return()
endif()

sluice_fuzzer(entry_fuzz DEPS sluice::core_entry)
sluice_fuzzer(batch_fuzz DEPS sluice::core_entry)
sluice_fuzzer(message_fuzz DEPS sluice::core_entry)
sluice_fuzzer(index_fuzz DEPS sluice::core_log)
sluice_fuzzer(partition_fuzz DEPS sluice::core_partition)
sluice_fuzzer(catalog_fuzz DEPS sluice::core_metadata)
sluice_fuzzer(process_message_fuzz DEPS sluice::runtime_base sluice::sdk_abi)
target_sources(process_message_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/runtime/plugin/isolation/message.cpp)
sluice_fuzzer(state_fuzz DEPS sluice::core_vsr)
sluice_fuzzer(transfer_fuzz DEPS sluice::core_node)

# A fuzzer may also declare its target in NAME_fuzz.cmake, beside its source.
file(GLOB fuzzer_definitions CONFIGURE_DEPENDS *_fuzz.cmake)
foreach(definition IN LISTS fuzzer_definitions)
  include(${definition})
endforeach()
