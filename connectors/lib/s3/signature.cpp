// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/s3/signature.hpp"

#include <fmt/chrono.h>
#include <fmt/ranges.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <array>

#include <sluice/http/service.hpp>
#include <sluice/record.hpp>

namespace sluice::s3 {
namespace {

using Digest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

std::string to_hex(const Digest& digest) {
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

template <typename Key>
Digest hmac(const Key& key, std::string_view text) {
  Digest digest{};
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), abi_bytes(text).ptr, text.size(), digest.data(), nullptr) == nullptr) {
    throw std::runtime_error("OpenSSL cannot compute HMAC-SHA256");
  }
  return digest;
}

}  // namespace

std::string encode_path(std::string_view key) {
  std::string out;
  for (const char& c : key) out += c == '/' ? "/" : url_encode({&c, 1});
  return out;
}

std::string encode_query(const Fields& parameters) {
  std::string out;
  for (const auto& [name, value] : parameters) out += fmt::format("{}{}={}", out.empty() ? "" : "&", name, url_encode(value));
  return out;
}

std::string sha256_hex(std::string_view bytes) {
  Digest digest{};
  if (SHA256(abi_bytes(bytes).ptr, bytes.size(), digest.data()) == nullptr) throw std::runtime_error("OpenSSL cannot compute SHA-256");
  return to_hex(digest);
}

void sign(CanonicalRequest& request, const Credentials& credentials, const std::string& region, std::time_t now) {
  const std::string time = fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(now));
  const std::string date = time.substr(0, 8);
  const std::string payload_hash = sha256_hex(request.body);
  request.headers["x-amz-date"] = time;
  request.headers["x-amz-content-sha256"] = payload_hash;
  if (!credentials.session_token.empty()) request.headers["x-amz-security-token"] = credentials.session_token.reveal();

  std::string names;
  std::string headers;
  for (const auto& [name, value] : request.headers) {
    names += (names.empty() ? "" : ";") + name;
    headers += fmt::format("{}:{}\n", name, value);
  }
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, request.path, request.query, headers, names, payload_hash);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", date, region);
  const Digest date_key = hmac(fmt::format("AWS4{}", credentials.secret_access_key.reveal()), date);
  const Digest key = hmac(hmac(hmac(date_key, region), "s3"), "aws4_request");
  const Digest signature = hmac(key, fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, sha256_hex(canonical)));
  request.headers["authorization"] = fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                                                 credentials.access_key_id, scope, names, to_hex(signature));
}

}  // namespace sluice::s3
