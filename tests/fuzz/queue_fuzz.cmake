# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(queue_fuzz DEPS sluice::sdk OpenSSL::Crypto)
target_sources(queue_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/lib/nats/protocol.cpp ${CMAKE_SOURCE_DIR}/connectors/lib/nats/credentials.cpp)
