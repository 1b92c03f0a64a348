// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/api_keys.hpp"

#include <strings.h>

#include <stdexcept>
#include <utility>

#include <openssl/crypto.h>
#include <openssl/evp.h>

namespace sluice::http {
namespace {

ApiKeys::Digest digest_of_key(std::string_view secret) {
  ApiKeys::Digest digest{};
  if (EVP_Digest(secret.data(), secret.size(), digest.data(), nullptr, EVP_sha256(), nullptr) != 1) {
    throw std::runtime_error("OpenSSL cannot compute SHA-256");
  }
  return digest;
}

}  // namespace

void ApiKeys::add(std::string name, Role role, std::string_view secret) {
  keys_.push_back({.name = std::move(name), .role = role, .digest = digest_of_key(secret)});
}

const ApiKeys::Key* ApiKeys::authenticate(std::string_view authorization) const {
  constexpr std::string_view kScheme = "Bearer ";
  const std::size_t start = authorization.find_first_not_of(' ', kScheme.size());
  if (start == std::string_view::npos || strncasecmp(authorization.data(), kScheme.data(), kScheme.size()) != 0) return nullptr;
  const Digest presented = digest_of_key(authorization.substr(start));
  const Key* found = nullptr;
  for (const Key& key : keys_) {
    if (CRYPTO_memcmp(key.digest.data(), presented.data(), presented.size()) == 0) found = &key;
  }
  return found;
}

}  // namespace sluice::http
