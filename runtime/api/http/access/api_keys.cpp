// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/api_keys.hpp"

#include <strings.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include <openssl/crypto.h>
#include <openssl/evp.h>

namespace sluice::http {

ApiKeys::Digest ApiKeys::digest_of(std::string_view secret) {
  ApiKeys::Digest digest{};
  if (EVP_Digest(secret.data(), secret.size(), digest.data(), nullptr, EVP_sha256(), nullptr) != 1) {
    throw std::runtime_error("OpenSSL cannot compute SHA-256");
  }
  return digest;
}

bool ApiKeys::Key::may_use(std::string_view stream) const {
  return streams.empty() || std::ranges::find(streams, stream) != streams.end();
}

void ApiKeys::add(std::string name, Role role, std::string_view secret, std::vector<std::string> streams) {
  keys_.push_back({.name = std::move(name), .role = role, .digest = digest_of(secret), .streams = std::move(streams)});
}

void ApiKeys::add_scram(std::string_view secret) {
  Key& key = keys_.back();
  for (const ScramHash hash : {ScramHash::kSha256, ScramHash::kSha512})
    key.scram[std::to_underlying(hash)] = ScramCredential::derive(hash, key.name, secret);
}

const ApiKeys::Key* ApiKeys::find_by_name(std::string_view name) const {
  const auto found = std::ranges::find(keys_, name, &Key::name);
  return found == keys_.end() ? nullptr : &*found;
}

const ApiKeys::Key* ApiKeys::authenticate(std::string_view authorization) const {
  constexpr std::string_view kScheme = "Bearer ";
  const std::size_t start = authorization.find_first_not_of(' ', kScheme.size());
  if (start == std::string_view::npos || strncasecmp(authorization.data(), kScheme.data(), kScheme.size()) != 0) return nullptr;
  return find_by_secret(authorization.substr(start));
}

const ApiKeys::Key* ApiKeys::authenticate(std::string_view name, std::string_view secret) const {
  const Key* key = find_by_secret(secret);
  return key != nullptr && key->name == name ? key : nullptr;
}

const ApiKeys::Key* ApiKeys::find_by_secret(std::string_view secret) const {
  const Digest presented = digest_of(secret);
  const Key* found = nullptr;
  for (const Key& key : keys_) {
    if (CRYPTO_memcmp(key.digest.data(), presented.data(), presented.size()) == 0) found = &key;
  }
  return found;
}

}  // namespace sluice::http
