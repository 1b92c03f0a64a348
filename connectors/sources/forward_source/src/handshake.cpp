// SPDX-License-Identifier: Apache-2.0
#include "handshake.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <array>

#include "msgpack.hpp"

namespace sluice::forward_source {
namespace {

// Fluentd refuses a server that has its own host name, so this is not the machine's.
constexpr std::string_view kOwnHostName = "sluice-forward-source";

// `text` has up to 255 bytes.
std::string packed(std::string_view text, char type = '\xd9') {
  return std::string{type, static_cast<char>(text.size())}.append(text);
}

std::string digest_of(const Handshake& handshake, std::string_view salt, std::string_view host_name) {
  const std::string input = std::string(salt).append(host_name).append(handshake.nonce).append(handshake.key.reveal());
  std::array<unsigned char, SHA512_DIGEST_LENGTH> hash{};
  if (EVP_Digest(input.data(), input.size(), hash.data(), nullptr, EVP_sha512(), nullptr) != 1)
    throw std::runtime_error("OpenSSL cannot compute SHA-512");
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string hex;
  for (const unsigned byte : hash) hex += {kDigits[byte >> 4U], kDigits[byte & 15U]};
  return hex;
}

}  // namespace

std::string Handshake::helo() const {
  return "\x92" + packed("HELO") + "\x83" + packed("nonce") + packed(nonce, '\xc4') + packed("auth") + packed("") + packed("keepalive") +
         "\xc3";
}

Handshake::Result Handshake::answer(std::string_view ping) const {
  (void)take_token(ping);
  const auto take_text = [&ping] {
    std::string_view value = take_value(ping);
    return take_token(value).bytes;
  };
  if (take_text() != "PING") throw ValueError("its first message is not a PING");
  const std::string_view host_name = take_text();
  const std::string_view salt = take_text();
  const std::string_view given = take_text();
  const std::string expected = digest_of(*this, salt, host_name);
  const std::string start = "\x95" + packed("PONG");
  if (given.size() != expected.size() || CRYPTO_memcmp(given.data(), expected.data(), given.size()) != 0)
    return {.is_accepted = false, .pong = start + "\xc2" + packed("shared_key mismatch") + packed("") + packed("")};
  return {.is_accepted = true, .pong = start + "\xc3" + packed("") + packed(kOwnHostName) + packed(digest_of(*this, salt, kOwnHostName))};
}

std::string random_nonce() {
  std::array<unsigned char, 16> bytes{};
  if (RAND_bytes(bytes.data(), bytes.size()) != 1) throw std::runtime_error("OpenSSL has no random bytes");
  return {bytes.begin(), bytes.end()};
}

}  // namespace sluice::forward_source
