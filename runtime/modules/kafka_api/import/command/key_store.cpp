// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/import/command/key_store.hpp"

#include <memory>

#include <fmt/format.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <sluice/base64.hpp>

#include "runtime/modules/kafka_api/import/command/errc.hpp"
#include "runtime/modules/kafka_api/protocol/wire.hpp"

namespace sluice::app {
namespace {

constexpr std::uint32_t kJksMagic = 0xFEEDFEED;
constexpr std::uint32_t kJksKeyEntry = 1;
constexpr std::size_t kJksDigestBytes = 20;

template <typename T, void (*Free)(T*)>
using OpenSslOwner = std::unique_ptr<T, decltype([](T* object) { Free(object); })>;

std::string der_to_pem(std::string_view label, std::string_view der) {
  const std::string encoded = base64_encode(der);
  std::string pem = fmt::format("-----BEGIN {}-----\n", label);
  for (std::size_t at = 0; at < encoded.size(); at += 64) pem += encoded.substr(at, 64) + "\n";
  return pem + fmt::format("-----END {}-----\n", label);
}

template <typename T>
std::string object_to_pem(std::string_view label, const T* object, int (*encode)(const T*, unsigned char**)) {
  std::string der(static_cast<std::size_t>(std::max(encode(object, nullptr), 0)), '\0');
  auto* at = reinterpret_cast<unsigned char*>(der.data());
  encode(object, &at);
  return der_to_pem(label, der);
}

std::string jks_digest(const std::string& text) {
  std::string digest(kJksDigestBytes, '\0');
  EVP_Digest(text.data(), text.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr, EVP_sha1(), nullptr);
  return digest;
}

// JKS stores a salt, the key XORed with a chain of SHA-1 digests, and a digest of the key. Its passwords are ASCII, hashed as UTF-16.
Result<std::string> decrypt_jks_key(Bytes stored, const std::string& password) {
  const auto* at = reinterpret_cast<const unsigned char*>(stored.data());
  const OpenSslOwner<X509_SIG, X509_SIG_free> wrapper(d2i_X509_SIG(nullptr, &at, std::ssize(stored)));
  const ASN1_OCTET_STRING* octets = nullptr;
  if (wrapper) X509_SIG_get0(wrapper.get(), nullptr, &octets);
  if (octets == nullptr || std::cmp_less(octets->length, 2 * kJksDigestBytes)) return fail(ImportErrc::kSettings, "its key is corrupt");
  const std::string_view data(reinterpret_cast<const char*>(octets->data), static_cast<std::size_t>(octets->length));
  std::string secret;
  for (const char c : password) secret += {'\0', c};
  std::string pad(data.substr(0, kJksDigestBytes));
  std::string key(data.substr(kJksDigestBytes, data.size() - 2 * kJksDigestBytes));
  for (std::size_t i = 0; i < key.size(); ++i) {
    if (i % kJksDigestBytes == 0) pad = jks_digest(std::string(secret).append(pad));
    key[i] = static_cast<char>(key[i] ^ pad[i % kJksDigestBytes]);
  }
  if (!data.ends_with(jks_digest(secret + key))) return fail(ImportErrc::kSettings, "the password of its key is wrong");
  return der_to_pem("PRIVATE KEY", key);
}

Result<KeyStoreContents> read_jks(kafka_api::Reader reader, KeyStoreUse use, const std::string& key_password) {
  const bool has_types = reader.get<std::uint32_t>() == 2;
  KeyStoreContents out;
  for (auto entries = reader.get<std::uint32_t>(); entries > 0 && !reader.failed() && out.key.empty(); --entries) {
    const bool is_key = reader.get<std::uint32_t>() == kJksKeyEntry;
    reader.take(reader.get<std::uint16_t>());  // the alias
    reader.take(sizeof(std::int64_t));         // the date
    const Bytes key = is_key ? reader.take(reader.get<std::uint32_t>()) : Bytes();
    const std::uint32_t chain = is_key ? reader.get<std::uint32_t>() : 1;
    for (std::uint32_t i = 0; i < chain && !reader.failed(); ++i) {
      if (has_types) reader.take(reader.get<std::uint16_t>());
      const Bytes certificate = reader.take(reader.get<std::uint32_t>());
      if (use == KeyStoreUse::kTrust ? i == 0 : is_key) out.certificates += der_to_pem("CERTIFICATE", as_text(certificate));
    }
    if (!is_key || use == KeyStoreUse::kTrust || reader.failed()) continue;
    SLUICE_TRY(out.key, decrypt_jks_key(key, key_password));
  }
  if (reader.failed()) return fail(ImportErrc::kSettings, "the JKS file is truncated");
  return out;
}

void free_certificate_stack(STACK_OF(X509) * stack) {
  sk_X509_pop_free(stack, X509_free);
}

Result<KeyStoreContents> read_pkcs12(std::string_view bytes, const std::string& password) {
  const auto* at = reinterpret_cast<const unsigned char*>(bytes.data());
  const OpenSslOwner<PKCS12, PKCS12_free> store(d2i_PKCS12(nullptr, &at, std::ssize(bytes)));
  if (!store) return fail(ImportErrc::kSettings, "its format is not JKS, PKCS #12 or PEM");
  EVP_PKEY* raw_key = nullptr;
  X509* raw_leaf = nullptr;
  STACK_OF(X509)* raw_others = nullptr;
  if (PKCS12_parse(store.get(), password.c_str(), &raw_key, &raw_leaf, &raw_others) != 1) {
    return fail(ImportErrc::kSettings,
                PKCS12_verify_mac(store.get(), password.c_str(), -1) != 1
                    ? "the password is wrong"
                    : "OpenSSL cannot decrypt it; convert it with `openssl pkcs12 -legacy -nodes -in FILE -out FILE.pem`");
  }
  const OpenSslOwner<EVP_PKEY, EVP_PKEY_free> key(raw_key);
  const OpenSslOwner<X509, X509_free> leaf(raw_leaf);
  const OpenSslOwner<STACK_OF(X509), free_certificate_stack> others(raw_others);
  KeyStoreContents out;
  if (leaf) out.certificates = object_to_pem("CERTIFICATE", leaf.get(), i2d_X509);
  for (int i = 0; i < sk_X509_num(others.get()); ++i)
    out.certificates += object_to_pem("CERTIFICATE", sk_X509_value(others.get(), i), i2d_X509);
  const OpenSslOwner<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> info(key ? EVP_PKEY2PKCS8(key.get()) : nullptr);
  if (info) out.key = object_to_pem("PRIVATE KEY", info.get(), i2d_PKCS8_PRIV_KEY_INFO);
  return out;
}

Result<KeyStoreContents> read_any_key_store(std::string_view bytes, KeyStoreUse use, const std::string& password,
                                            const std::string& key_password) {
  if (kafka_api::Reader reader(as_bytes(bytes)); reader.get<std::uint32_t>() == kJksMagic)
    return read_jks(reader, use, key_password.empty() ? password : key_password);
  if (!bytes.contains("-----BEGIN ")) return read_pkcs12(bytes, password);
  // OpenSSL's PEM reader skips the blocks of other types.
  return KeyStoreContents{std::string(bytes.contains("CERTIFICATE-----") ? bytes : ""),
                          std::string(bytes.contains("KEY-----") ? bytes : "")};
}

}  // namespace

Result<KeyStoreContents> read_key_store(std::string_view bytes, KeyStoreUse use, const std::string& password,
                                        const std::string& key_password) {
  SLUICE_TRY(KeyStoreContents contents, read_any_key_store(bytes, use, password, key_password));
  if (use == KeyStoreUse::kIdentity && contents.key.empty()) return fail(ImportErrc::kSettings, "it has no private key");
  if (contents.certificates.empty()) return fail(ImportErrc::kSettings, "it has no certificate");
  return contents;
}

}  // namespace sluice::app
