// SPDX-License-Identifier: Apache-2.0
// AWS Signature Version 4. libcurl 7.88's own signer leaves the payload hash and the canonical path and query to its caller.
#pragma once

#include <ctime>
#include <map>
#include <string>
#include <string_view>

#include "connectors/lib/s3/credentials.hpp"

namespace sluice::s3 {

// Headers with lower-case names, or query parameters. Sorted, as the signature requires.
using Fields = std::map<std::string, std::string>;

struct CanonicalRequest {
  std::string_view method{};
  std::string path{};   // from encode_path
  std::string query{};  // from encode_query
  Fields headers{};     // includes host
  std::string_view body{};
};

[[nodiscard]] std::string encode_path(std::string_view key);
[[nodiscard]] std::string encode_query(const Fields& parameters);
[[nodiscard]] std::string sha256_hex(std::string_view bytes);

// Adds the date, payload hash, session token and authorization headers.
void sign(CanonicalRequest& request, const Credentials& credentials, const std::string& region, std::time_t now);

}  // namespace sluice::s3
