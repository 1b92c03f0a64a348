// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/context.hpp>

#include "connectors/lib/aws/credential_provider.hpp"
#include "settings.hpp"

namespace sluice::elasticsearch_sink {

// The region in the host name of an Amazon OpenSearch Service domain, or "".
[[nodiscard]] std::string domain_region(const std::string& url);

// Signs requests for Amazon OpenSearch Service.
class RequestSigner {
 public:
  // Throws ConfigError if no region is known.
  RequestSigner(const Settings& settings, const Context& context);

  [[nodiscard]] const HttpResult& send(HttpService& service, HttpRequest request);

 private:
  const Settings& settings_;
  aws::Settings account_;
  aws::CredentialProvider credentials_;
};

}  // namespace sluice::elasticsearch_sink
