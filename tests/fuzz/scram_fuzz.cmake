# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(scram_fuzz DEPS sluice::sdk_pure fmt::fmt OpenSSL::Crypto)
target_sources(scram_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/runtime/api/http/access/scram.cpp)
