// SPDX-License-Identifier: Apache-2.0
// AWS Signature Version 4, for any service. Pure. [any thread]
#pragma once

#include <chrono>
#include <ctime>
#include <map>
#include <string>
#include <string_view>

#include "connectors/lib/aws/credentials.hpp"

namespace sluice::aws {

// Headers with lower-case names, or query parameters.
using Fields = std::map<std::string, std::string>;

struct Request {
  std::string_view method{};
  std::string path = "/";  // as it is sent; see encode_path
  Fields query{};          // not encoded; send encode_query(query)
  Fields headers{};        // includes host; all of them are signed
  std::string_view body{};
};

struct Scope {
  std::string_view service{};  // such as "s3", "sts" or "kafka-cluster"
  std::string_view region{};
  std::time_t now = 0;  // real time, which the server compares with its own
};

[[nodiscard]] std::string encode_path(std::string_view path);
[[nodiscard]] std::string encode_query(const Fields& parameters);
[[nodiscard]] std::string sha256_hex(std::string_view bytes);

// Adds the date, session token and authorization headers, and the payload hash for the services that require it.
void sign(Request& request, const Credentials& credentials, const Scope& scope);
// Returns the encoded query, without "?", of a URL that is valid for `lifetime`. It is as secret as the credentials.
[[nodiscard]] std::string presign(Request request, const Credentials& credentials, const Scope& scope, std::chrono::seconds lifetime);

}  // namespace sluice::aws
