// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/result.hpp"

namespace sluice::app {

enum class KeyStoreUse : std::uint8_t { kTrust, kIdentity };

// In PEM. For kIdentity, the certificates are the key's chain.
struct KeyStoreContents {
  std::string certificates{};
  std::string key{};
};

// Reads a Java key store in the JKS, PKCS #12 or PEM format, which it detects. An encrypted PEM key stays encrypted.
// Errors: import.settings.
[[nodiscard]] Result<KeyStoreContents> read_key_store(std::string_view bytes, KeyStoreUse use, const std::string& password,
                                                      const std::string& key_password);

}  // namespace sluice::app
