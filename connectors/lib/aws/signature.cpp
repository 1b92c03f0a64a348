// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/aws/signature.hpp"

#include <fmt/chrono.h>
#include <fmt/ranges.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <array>
#include <stdexcept>

#include <sluice/http/url.hpp>
#include <sluice/record.hpp>

namespace sluice::aws {
namespace {

using Digest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

constexpr const char* kAlgorithm = "AWS4-HMAC-SHA256";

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

std::string timestamp_of(const Scope& scope) {
  return fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(scope.now));
}

std::string credential_scope(const Scope& scope) {
  return fmt::format("{:.8}/{}/{}/aws4_request", timestamp_of(scope), scope.region, scope.service);
}

std::string signed_header_names(const Request& request) {
  std::string names;
  for (const auto& [name, value] : request.headers) names += (names.empty() ? "" : ";") + name;
  return names;
}

// Trims the value and collapses each run of white space.
std::string canonical_value(std::string_view value) {
  std::string out;
  for (const char c : value) {
    if (c != ' ' && c != '\t') {
      out += c;
    } else if (!out.empty() && out.back() != ' ') {
      out += ' ';
    }
  }
  if (out.ends_with(' ')) out.pop_back();
  return out;
}

std::string signature_of(const Request& request, std::string_view payload_hash, const Credentials& credentials, const Scope& scope) {
  std::string headers;
  for (const auto& [name, value] : request.headers) headers += fmt::format("{}:{}\n", name, canonical_value(value));
  // Every service but S3 encodes the path a second time.
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, scope.service == "s3" ? request.path : encode_path(request.path),
                  encode_query(request.query), headers, signed_header_names(request), payload_hash);
  const std::string time = timestamp_of(scope);
  const Digest date_key = hmac(fmt::format("AWS4{}", credentials.secret_access_key.reveal()), time.substr(0, 8));
  const Digest key = hmac(hmac(hmac(date_key, scope.region), scope.service), "aws4_request");
  return to_hex(hmac(key, fmt::format("{}\n{}\n{}\n{}", kAlgorithm, time, credential_scope(scope), sha256_hex(canonical))));
}

}  // namespace

std::string encode_path(std::string_view path) {
  std::string out;
  for (const char& c : path) out += c == '/' ? "/" : url_encode({&c, 1});
  return out;
}

std::string encode_query(const Fields& parameters) {
  Fields encoded;  // the signature sorts by the encoded name
  for (const auto& [name, value] : parameters) encoded[url_encode(name)] = url_encode(value);
  std::string out;
  for (const auto& [name, value] : encoded) out += fmt::format("{}{}={}", out.empty() ? "" : "&", name, value);
  return out;
}

std::string sha256_hex(std::string_view bytes) {
  Digest digest{};
  if (SHA256(abi_bytes(bytes).ptr, bytes.size(), digest.data()) == nullptr) throw std::runtime_error("OpenSSL cannot compute SHA-256");
  return to_hex(digest);
}

void sign(Request& request, const Credentials& credentials, const Scope& scope) {
  const std::string payload_hash = sha256_hex(request.body);
  request.headers["x-amz-date"] = timestamp_of(scope);
  if (scope.service == "s3" || scope.service == "aoss") request.headers["x-amz-content-sha256"] = payload_hash;
  if (!credentials.session_token.empty()) request.headers["x-amz-security-token"] = credentials.session_token.reveal();
  std::string authorization =
      fmt::format("{} Credential={}/{}, SignedHeaders={}, Signature={}", kAlgorithm, credentials.access_key_id, credential_scope(scope),
                  signed_header_names(request), signature_of(request, payload_hash, credentials, scope));
  request.headers["authorization"] = std::move(authorization);
}

std::string presign(Request request, const Credentials& credentials, const Scope& scope, std::chrono::seconds lifetime) {
  request.query["X-Amz-Algorithm"] = kAlgorithm;
  request.query["X-Amz-Credential"] = credentials.access_key_id + '/' + credential_scope(scope);
  request.query["X-Amz-Date"] = timestamp_of(scope);
  request.query["X-Amz-Expires"] = std::to_string(lifetime.count());
  request.query["X-Amz-SignedHeaders"] = signed_header_names(request);
  if (!credentials.session_token.empty()) request.query["X-Amz-Security-Token"] = credentials.session_token.reveal();
  const std::string payload_hash = scope.service == "s3" ? "UNSIGNED-PAYLOAD" : sha256_hex(request.body);
  return encode_query(request.query) + "&X-Amz-Signature=" + signature_of(request, payload_hash, credentials, scope);
}

}  // namespace sluice::aws
