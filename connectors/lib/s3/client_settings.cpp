// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/s3/client_settings.hpp"

#include <sluice/http/url.hpp>

#include "connectors/lib/aws/endpoints.hpp"

namespace sluice::s3 {

void ClientSettings::validate_client() const {
  validate_http();
  if (url_encode(bucket) != bucket) {
    throw ConfigError("/bucket", '"' + bucket + "\" is not a bucket name", "give only the name, without s3:// or a path");
  }
  if (url.empty()) return;
  validate_http_url("/url", url);
  if (address().host.find_first_of("/?#@") != std::string::npos) {
    throw ConfigError("/url", "the URL must not have a path, query or user name", "use the form https://HOST:PORT");
  }
}

ClientSettings ClientSettings::resolved() const {
  ClientSettings settings = *this;
  settings.aws.region = aws::resolve_region(aws);
  if (settings.aws.region.empty()) settings.aws.region = kDefaultRegion;
  if (!url.empty()) return settings;
  settings.url = aws::resolve_profile_url("s3", aws);
  try {
    settings.validate_client();
  } catch (const ConfigError& error) {
    throw ConfigError("/aws/profile", "the profile's endpoint_url is not valid: " + error.outcome().text, error.outcome().hint);
  }
  return settings;
}

BucketAddress ClientSettings::address() const {
  std::string server = url.empty() ? aws::regional_url("s3", aws.region) : url;
  if (server.ends_with('/')) server.pop_back();
  const std::size_t host = server.find("://") + 3;
  // AWS's wildcard certificate does not cover a bucket name with dots.
  const bool prefers_host = url.empty() && bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
  if (addressing == Addressing::kVirtual || (addressing == Addressing::kAuto && prefers_host)) {
    return {server.substr(0, host), bucket + '.' + server.substr(host), "/"};
  }
  return {server.substr(0, host), server.substr(host), '/' + bucket + '/'};
}

}  // namespace sluice::s3
