// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/s3/client_settings.hpp"

#include <sluice/http/service.hpp>

#include "connectors/lib/s3/signature.hpp"

namespace sluice::s3 {

void ClientSettings::validate_client() const {
  validate_http();
  if (url_encode(bucket) != bucket) {
    throw ConfigError("/bucket", '"' + bucket + "\" is not a bucket name", "give only the name, without s3:// or a path");
  }
  if (url_encode(region) != region) throw ConfigError("/region", '"' + region + "\" is not a region name such as eu-west-1");
  if (endpoint.empty()) return;
  validate_http_url("/endpoint", endpoint);
  if (address().host.find_first_of("/?#@") != std::string::npos) {
    throw ConfigError("/endpoint", "the endpoint must not have a path, query or user name", "use the form https://HOST:PORT");
  }
}

BucketAddress ClientSettings::address() const {
  std::string url = endpoint;
  if (url.empty()) url = "https://s3." + region + (region.starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com");
  if (url.ends_with('/')) url.pop_back();
  const std::size_t host = url.find("://") + 3;
  // AWS's wildcard certificate does not cover a bucket name with dots.
  const bool prefers_host = endpoint.empty() && bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
  if (addressing == Addressing::kVirtual || (addressing == Addressing::kAuto && prefers_host)) {
    return {url.substr(0, host), bucket + '.' + url.substr(host), "/"};
  }
  return {url.substr(0, host), url.substr(host), '/' + bucket + '/'};
}

}  // namespace sluice::s3
