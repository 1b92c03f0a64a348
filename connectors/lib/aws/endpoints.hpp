// SPDX-License-Identifier: Apache-2.0
// Chooses the region and the URLs of the credential services from the settings and the environment. No function here sends a request.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "connectors/lib/aws/settings.hpp"

namespace sluice::aws {

// Returns the value of an environment variable, or "".
using Environment = std::function<std::string(const char* name)>;

[[nodiscard]] std::string process_environment(const char* name);

// Returns `region`, AWS_REGION, AWS_DEFAULT_REGION, the profile's region or "". Throws ConfigError if that is not a region's name.
[[nodiscard]] std::string resolve_region(const Settings& settings, const Environment& environment = process_environment);
// Returns the profile's `endpoint_url` for the service, or "". A profile applies if it is named, or has the connector's credentials.
[[nodiscard]] std::string resolve_profile_url(const std::string& service, const Settings& settings,
                                              const Environment& environment = process_environment);
// For example https://sts.eu-west-1.amazonaws.com.
[[nodiscard]] std::string regional_url(std::string_view service, std::string_view region);
[[nodiscard]] std::string resolve_sts_url(const Settings& settings, const std::string& region, const Environment& environment);
// Returns "" outside a container with a role. Throws CredentialError for an unsafe URL.
[[nodiscard]] std::string resolve_container_url(const Settings& settings, const Environment& environment);
// Has no final slash.
[[nodiscard]] std::string resolve_instance_url(const Settings& settings, const Environment& environment);
// The request carries a token, so plain HTTP may go only to this machine or to the container agent.
[[nodiscard]] bool is_safe_container_url(const std::string& url);

}  // namespace sluice::aws
