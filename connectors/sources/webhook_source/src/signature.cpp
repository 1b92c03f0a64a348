// SPDX-License-Identifier: Apache-2.0
#include "signature.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/hmac.h>

#include <span>

#include <sluice/base64.hpp>
#include <sluice/http_request_head.hpp>

#include "connectors/lib/http_server/http_listener.hpp"

namespace sluice::webhook_source {

void SignatureConfig::bind(Binding<SignatureConfig>& b) {
  b.optional("header", &SignatureConfig::header, "", {.min = 0, .max = 256},
             "Request header that carries the HMAC of the body, such as X-Hub-Signature-256. A missing or wrong signature gets 403.");
  b.optional("secret", &SignatureConfig::secret, Secret(), {.min = 1, .max = 4096}, "HMAC key shared with the sender.");
  b.optional("algorithm", &SignatureConfig::algorithm, HashAlgorithm::kSha256, "Hash function of the HMAC.");
}

void SignatureConfig::validate() const {
  if (header.empty() && secret.empty()) return;
  if (secret.empty()) throw ConfigError("/header", "signature.header requires signature.secret");
  if (header.empty()) throw ConfigError("/secret", "signature.secret requires signature.header, such as X-Hub-Signature-256");
  if (!is_http_header_name(header)) throw ConfigError("/header", fmt::format("\"{}\" is not a valid HTTP header name", header));
}

bool is_valid_signature(const SignatureConfig& config, std::string_view body, std::string_view given) {
  const std::string name(enum_names(config.algorithm).at(static_cast<std::size_t>(config.algorithm)).name);
  const std::string_view key = config.secret.reveal();
  std::array<unsigned char, EVP_MAX_MD_SIZE> buffer{};
  unsigned size = 0;
  if (HMAC(EVP_get_digestbyname(name.c_str()), key.data(), static_cast<int>(key.size()),
           reinterpret_cast<const unsigned char*>(body.data()), body.size(), buffer.data(), &size) == nullptr) {
    return false;
  }
  const std::span digest(buffer.data(), size);
  if (given.starts_with(name + '=')) given.remove_prefix(name.size() + 1);
  using http_server::is_same_secret;
  return is_same_secret(given, fmt::format("{:02x}", fmt::join(digest, ""))) ||
         is_same_secret(given, fmt::format("{:02X}", fmt::join(digest, ""))) ||
         is_same_secret(given, base64_encode(std::string(digest.begin(), digest.end())));
}

}  // namespace sluice::webhook_source
