// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/scram.hpp"

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <sluice/base64.hpp>

namespace sluice::http {
namespace {

constexpr int kScramIterations = 4096;  // the minimum of RFC 7677 and of Kafka's clients
constexpr int kScramRandomBytes = 24;   // their base64 has no `=`, at which some clients split the challenge

const EVP_MD* scram_algorithm(ScramHash hash) {
  return hash == ScramHash::kSha256 ? EVP_sha256() : EVP_sha512();
}

const unsigned char* scram_input(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

// Returns the `size` bytes that `fill(unsigned char*)` writes. It returns whether it succeeded.
std::string scram_output(int size, auto fill) {
  std::string out(static_cast<std::size_t>(size), '\0');
  if (!fill(reinterpret_cast<unsigned char*>(out.data()))) throw std::runtime_error("OpenSSL cannot compute a SCRAM value");
  return out;
}

std::string scram_random() {
  return scram_output(kScramRandomBytes, [](unsigned char* out) { return RAND_bytes(out, kScramRandomBytes) == 1; });
}

std::string scram_digest(const EVP_MD* algorithm, std::string_view text) {
  return scram_output(EVP_MD_get_size(algorithm),
                      [&](unsigned char* out) { return EVP_Digest(text.data(), text.size(), out, nullptr, algorithm, nullptr) == 1; });
}

std::string scram_hmac(const EVP_MD* algorithm, const std::string& key, std::string_view text) {
  return scram_output(EVP_MD_get_size(algorithm), [&](unsigned char* out) {
    return HMAC(algorithm, key.data(), static_cast<int>(key.size()), scram_input(text), text.size(), out, nullptr) != nullptr;
  });
}

// An unknown user has a constant salt too.
std::string scram_salt(std::string_view user) {
  static const std::string kSeed = scram_random();
  return scram_hmac(EVP_sha256(), kSeed, user).substr(0, kScramRandomBytes);
}

// Removes the first comma-separated field, and returns what follows its prefix.
std::optional<std::string_view> take_scram_field(std::string_view& rest, std::string_view prefix) {
  const std::string_view field = rest.substr(0, rest.find(','));
  rest.remove_prefix(std::min(rest.size(), field.size() + 1));
  return field.starts_with(prefix) ? std::optional(field.substr(prefix.size())) : std::nullopt;
}

}  // namespace

ScramCredential ScramCredential::derive(ScramHash hash, std::string_view user, std::string_view password) {
  const EVP_MD* algorithm = scram_algorithm(hash);
  const int size = EVP_MD_get_size(algorithm);
  const std::string salt = scram_salt(user);
  const std::string salted = scram_output(size, [&](unsigned char* out) {
    return PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), scram_input(salt), kScramRandomBytes, kScramIterations,
                             algorithm, size, out) == 1;
  });
  return {scram_digest(algorithm, scram_hmac(algorithm, salted, "Client Key")), scram_hmac(algorithm, salted, "Server Key")};
}

std::optional<ScramExchange> ScramExchange::start(ScramHash hash, std::string_view client_first) {
  std::string_view rest = client_first;
  const auto binding = take_scram_field(rest, "");
  const auto identity = take_scram_field(rest, "");
  ScramExchange out;
  out.hash_ = hash;
  out.header_ = client_first.substr(0, client_first.size() - rest.size());
  out.first_ = rest;
  out.user_ = take_scram_field(rest, "n=").value_or("");
  out.client_nonce_ = take_scram_field(rest, "r=").value_or("");  // extensions may follow
  if ((binding != "n" && binding != "y") || out.user_.empty() || out.client_nonce_.empty()) return std::nullopt;
  if (identity != "" && identity != "a=" + out.user_) return std::nullopt;
  out.nonce_ = out.client_nonce_ + base64_encode(scram_random());
  out.challenge_ = fmt::format("r={},s={},i={}", out.nonce_, base64_encode(scram_salt(out.user_)), kScramIterations);
  return out;
}

std::optional<std::string> ScramExchange::finish(std::string_view client_final, const ScramCredential& credential) const {
  constexpr std::string_view kProofPrefix = ",p=";
  const std::size_t proof_at = client_final.rfind(kProofPrefix);
  if (proof_at == std::string_view::npos) return std::nullopt;
  std::string_view rest = client_final.substr(0, proof_at);
  const std::string transcript = fmt::format("{},{},{}", first_, challenge_, rest);
  if (take_scram_field(rest, "c=") != base64_encode(header_)) return std::nullopt;
  // librdkafka before 2.6.1 repeats its own part of the nonce.
  if (const auto nonce = take_scram_field(rest, "r="); nonce != nonce_ && nonce != client_nonce_ + nonce_) return std::nullopt;

  const EVP_MD* algorithm = scram_algorithm(hash_);
  const std::string signature = scram_hmac(algorithm, credential.stored_key, transcript);
  std::string client_key = base64_decode(client_final.substr(proof_at + kProofPrefix.size())).value_or("");
  if (client_key.size() != signature.size()) return std::nullopt;
  for (std::size_t i = 0; i < signature.size(); ++i) client_key[i] = static_cast<char>(client_key[i] ^ signature[i]);
  const std::string stored = scram_digest(algorithm, client_key);
  if (stored.size() != credential.stored_key.size() || CRYPTO_memcmp(stored.data(), credential.stored_key.data(), stored.size()) != 0)
    return std::nullopt;
  return "v=" + base64_encode(scram_hmac(algorithm, credential.server_key, transcript));
}

}  // namespace sluice::http
