// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/aws/endpoints.hpp"

#include <fmt/format.h>
#include <strings.h>

#include <cstdlib>

#include <sluice/http/url.hpp>

#include "connectors/lib/aws/files.hpp"

namespace sluice::aws {
namespace {

std::string first_configured(std::initializer_list<std::string> values) {
  for (const std::string& value : values) {
    if (!value.empty()) return value;
  }
  return "";
}

}  // namespace

std::string process_environment(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): the daemon does not modify its environment
  return value == nullptr ? "" : value;
}

std::string resolve_region(const Settings& settings, const Environment& environment) {
  std::string region = first_configured({settings.region, environment("AWS_REGION"), environment("AWS_DEFAULT_REGION")});
  try {
    if (const ProfileFiles files(settings, environment); region.empty()) region = files.read(files.selected()).get("region");
  } catch (const CredentialError&) {
    return "";  // the credentials may not need these files
  }
  // It becomes part of a host name.
  if (url_encode(region) != region) {
    throw ConfigError("/aws/region", '"' + region + "\" is not a region name such as eu-west-1",
                      "correct AWS_REGION, AWS_DEFAULT_REGION or the profile, or set aws.region");
  }
  return region;
}

std::string resolve_profile_url(const std::string& service, const Settings& settings, const Environment& environment) {
  if (settings.provider != ProviderKind::kAuto || !settings.access_key_id.empty() || !settings.web_identity_token_file.empty()) return "";
  try {
    const ProfileFiles files(settings, environment);
    const Profile profile = files.read(files.selected());
    const bool is_named = !first_configured({settings.profile, settings.file, environment("AWS_PROFILE")}).empty();
    const bool logs_in = environment("AWS_ACCESS_KEY_ID").empty() &&
                         !first_configured({profile.get("aws_access_key_id"), profile.get("credential_process")}).empty();
    const std::string ignores =
        first_configured({environment("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"), profile.get("ignore_configured_endpoint_urls")});
    if ((!is_named && !logs_in) || strcasecmp(ignores.c_str(), "true") == 0) return "";
    return first_configured(
        {files.read("services " + profile.get("services")).get(service + ".endpoint_url"), profile.get("endpoint_url")});
  } catch (const CredentialError&) {
    return "";  // the login reports the error, if it needs these files
  }
}

std::string regional_url(std::string_view service, std::string_view region) {
  return fmt::format("https://{}.{}.amazonaws.com{}", service, region, region.starts_with("cn-") ? ".cn" : "");
}

std::string resolve_sts_url(const Settings& settings, const std::string& region, const Environment& environment) {
  return first_configured({settings.sts_url, environment("AWS_ENDPOINT_URL_STS"), regional_url("sts", region)});
}

std::string resolve_container_url(const Settings& settings, const Environment& environment) {
  const std::string path = environment("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  std::string url = first_configured(
      {settings.container_url, path.empty() ? "" : "http://169.254.170.2" + path, environment("AWS_CONTAINER_CREDENTIALS_FULL_URI")});
  if (!url.empty() && !is_safe_container_url(url)) {
    throw CredentialError("the container credentials URL does not use https, a loopback address, or the address of the ECS or EKS agent",
                          "correct AWS_CONTAINER_CREDENTIALS_FULL_URI or AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  }
  return url;
}

std::string resolve_instance_url(const Settings& settings, const Environment& environment) {
  std::string url = first_configured({settings.instance_url, environment("AWS_EC2_METADATA_SERVICE_ENDPOINT"),
                                      environment("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE") == "IPv6" ? "http://[fd00:ec2::254]" : "",
                                      "http://169.254.169.254"});
  if (url.ends_with('/')) url.pop_back();
  return url;
}

bool is_safe_container_url(const std::string& url) {
  constexpr std::string_view kPlain = "http://";
  const std::string origin = parse_url(url).origin;
  if (!origin.starts_with(kPlain)) return origin.starts_with("https://");
  const std::string host = origin.substr(kPlain.size(), origin.rfind(':') - kPlain.size());
  if (host.starts_with("127.")) return host.find_first_not_of("0123456789.") == std::string::npos;
  return host == "localhost" || host == "[::1]" || host == "169.254.170.2" || host == "169.254.170.23" || host == "[fd00:ec2::23]";
}

}  // namespace sluice::aws
