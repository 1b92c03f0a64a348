# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(import_settings_fuzz DEPS sluice::core_base sluice::runtime_base sluice::sdk_pure OpenSSL::Crypto)
foreach(file java_properties key_store)
  target_sources(import_settings_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/runtime/modules/kafka_api/import/command/${file}.cpp)
endforeach()
