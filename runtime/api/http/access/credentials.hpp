// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "runtime/api/http/access/api_keys.hpp"
#include "runtime/api/http/access/certificate.hpp"

namespace sluice::http {

// Protects the API's TCP port. The Unix socket and the metrics listener use neither part.
struct Credentials {
  std::optional<Certificate> certificate{};  // absent: plain HTTP
  std::optional<ApiKeys> keys{};             // absent: every caller is an admin
};

}  // namespace sluice::http
