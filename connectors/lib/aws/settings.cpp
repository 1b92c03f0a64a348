// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/aws/settings.hpp"

#include <sluice/http/url.hpp>
#include <sluice/http_settings.hpp>

#include "connectors/lib/aws/endpoints.hpp"

namespace sluice::aws {
namespace {

void validate_service_url(const std::string& pointer, const std::string& url) {
  if (url.empty()) return;
  validate_http_url(pointer, url);
  if (url.find_first_of("?#@") != std::string::npos) throw ConfigError(pointer, "the URL must not have a query, fragment or user name");
}

}  // namespace

void Settings::validate() const {
  if (url_encode(region) != region) throw ConfigError("/region", '"' + region + "\" is not a region name such as eu-west-1");
  const bool keys = !access_key_id.empty() || !secret_access_key.empty() || !session_token.empty();
  const bool profile_file = !profile.empty() || !file.empty();
  if (keys && (access_key_id.empty() || secret_access_key.empty())) {
    throw ConfigError("", "credentials need both access_key_id and secret_access_key");
  }
  if (keys && profile_file) throw ConfigError("", "set either an access key or a profile, not both");
  if ((keys || profile_file) && provider != ProviderKind::kAuto) {
    throw ConfigError("/provider", "this provider would ignore the access key or profile", "remove one of them");
  }
  if (!web_identity_token_file.empty()) {
    if (keys || profile_file || provider == ProviderKind::kContainer || provider == ProviderKind::kInstance) {
      throw ConfigError("/web_identity_token_file", "a web identity cannot be combined with other credentials", "remove one of them");
    }
    if (role_arn.empty()) throw ConfigError("/web_identity_token_file", "a web identity needs role_arn");
    if (!external_id.empty()) throw ConfigError("/external_id", "STS accepts no external ID with a web identity");
  }
  if (!role_arn.empty() && !role_arn.starts_with("arn:")) {
    throw ConfigError("/role_arn", '"' + role_arn + "\" is not an ARN such as arn:aws:iam::123456789012:role/sluice");
  }
  if (role_arn.empty() && !external_id.empty()) throw ConfigError("/external_id", "an external ID needs role_arn");
  constexpr const char* kNameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_+=,.@-";
  if (role_session_name.size() == 1 || role_session_name.size() > 64 ||
      role_session_name.find_first_not_of(kNameCharacters) != std::string::npos) {
    throw ConfigError("/role_session_name", "a session name has 2 to 64 letters, digits or characters of _+=,.@-");
  }
  validate_service_url("/sts_url", sts_url);
  validate_service_url("/container_url", container_url);
  validate_service_url("/instance_url", instance_url);
  if (!container_url.empty() && !is_safe_container_url(container_url)) {
    throw ConfigError("/container_url", "the URL must use https, a loopback address, or the address of the ECS or EKS agent");
  }
}

}  // namespace sluice::aws
