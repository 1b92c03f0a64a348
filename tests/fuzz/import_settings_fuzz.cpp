// SPDX-License-Identifier: Apache-2.0
// The files that `sluice import kafka --command-config` reads: Java properties, a JAAS login and a JKS key store.
#include <cstddef>
#include <cstdint>

#include "runtime/modules/kafka_api/import/command/java_properties.hpp"
#include "runtime/modules/kafka_api/import/command/key_store.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice::app;
  const std::string text(reinterpret_cast<const char*>(data), size);
  std::ignore = parse_java_properties(text);
  std::ignore = parse_jaas_login(text);
  for (const KeyStoreUse use : {KeyStoreUse::kTrust, KeyStoreUse::kIdentity})
    std::ignore = read_key_store("\xFE\xED\xFE\xED" + text, use, "changeit", "");
  return 0;
}
