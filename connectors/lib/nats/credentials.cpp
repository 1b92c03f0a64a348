// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/nats/credentials.hpp"

#include <openssl/evp.h>

#include <boost/crc.hpp>
#include <memory>
#include <sstream>

#include <sluice/base64.hpp>
#include <sluice/outcome.hpp>

namespace sluice::nats {
namespace {

// An NKey is the base32 form of a type prefix, 32 key bytes and a little-endian CRC-16.
constexpr std::string_view kBase32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
constexpr std::size_t kKeyBytes = 32;
constexpr std::size_t kSeedPrefixBytes = 2;
constexpr char kUserPrefix = '\xA0';

// Converts digits of `from` bits to digits of `to` bits, and drops leftover bits.
std::string regroup_bits(std::string_view digits, unsigned from, unsigned to) {
  std::string out;
  unsigned buffer = 0;
  unsigned bits = 0;
  for (const char digit : digits) {
    buffer = (buffer << from) | static_cast<unsigned char>(digit);
    for (bits += from; bits >= to; bits -= to) out += static_cast<char>((buffer >> (bits - to)) & ((1U << to) - 1));
  }
  return out;
}

std::string with_checksum(const std::string& bytes) {
  boost::crc_xmodem_t crc;
  crc.process_bytes(bytes.data(), bytes.size());
  return bytes + static_cast<char>(crc.checksum() & 0xFF) + static_cast<char>(crc.checksum() >> 8);
}

// Returns an empty string for an invalid seed.
std::string decode_seed(std::string text) {
  if (text.find_first_not_of(kBase32) != std::string::npos) return {};
  for (char& digit : text) digit = static_cast<char>(kBase32.find(digit));
  const std::string bytes = regroup_bits(text, 5, 8);
  return with_checksum(bytes.substr(0, kSeedPrefixBytes + kKeyBytes)) == bytes ? bytes.substr(kSeedPrefixBytes, kKeyBytes) : "";
}

void check_openssl(bool succeeded) {
  if (!succeeded) throw ConnectorError("nats.failed", "OpenSSL cannot use the Ed25519 key of the credentials");
}

std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> private_key(const std::string& seed) {
  EVP_PKEY* key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, reinterpret_cast<const unsigned char*>(seed.data()), seed.size());
  check_openssl(key != nullptr);
  return {key, EVP_PKEY_free};
}

}  // namespace

Credentials::Credentials(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  std::istringstream words{std::string(text)};
  for (std::string word; words >> word;) {
    if (word.starts_with("eyJ")) jwt_ = word;
    if (word.starts_with("SU") && seed_.empty()) seed_ = decode_seed(word);
  }
  if (seed_.empty()) {
    throw ConfigError("/credentials", "the credentials contain no valid user seed",
                      "give the content of the file, as in \"${file:user.creds}\"");
  }
}

std::string Credentials::public_key() const {
  std::string key(kKeyBytes, '\0');
  std::size_t size = key.size();
  check_openssl(EVP_PKEY_get_raw_public_key(private_key(seed_).get(), reinterpret_cast<unsigned char*>(key.data()), &size) == 1);
  std::string text = regroup_bits(with_checksum(kUserPrefix + key), 8, 5);
  for (char& digit : text) digit = kBase32[static_cast<unsigned char>(digit)];
  return text;
}

std::string Credentials::sign(std::string_view nonce) const {
  const auto key = private_key(seed_);
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> signer(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  std::string signature(2 * kKeyBytes, '\0');
  std::size_t size = signature.size();
  check_openssl(signer && EVP_DigestSignInit(signer.get(), nullptr, nullptr, nullptr, key.get()) == 1);
  check_openssl(EVP_DigestSign(signer.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                               reinterpret_cast<const unsigned char*>(nonce.data()), nonce.size()) == 1);
  return base64_encode(signature);
}

}  // namespace sluice::nats
