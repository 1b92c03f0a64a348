// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "runtime/config/encryption/key_file.hpp"

// The input is a key file, a ciphertext and a clear text in turn. It must not decrypt, and must survive a round trip.
// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using sluice::config::SecretKeys;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const auto parsed = sluice::config::parse_key_file(input); parsed && parsed->ids().empty()) std::abort();
  const SecretKeys keys({SecretKeys::Key{1, 2, 3}}, /*encrypts=*/true);
  const sluice::config::SecretLabel label{"orders", "the secret state"};
  const std::string with_known_key = "aes256gcm:" + std::string(keys.active_id()) + ":" + std::string(input);
  if (keys.decrypt(label, input) || keys.decrypt(label, with_known_key)) std::abort();
  const auto clear = keys.decrypt(label, keys.encrypt(label, input));
  if (!clear || *clear != input) std::abort();
  return 0;
}
