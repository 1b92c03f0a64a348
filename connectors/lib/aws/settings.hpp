// SPDX-License-Identifier: Apache-2.0
// The `aws` table of a connector: b.section("aws", &Config::aws, "AWS credentials, region and role.");
#pragma once

#include <array>
#include <chrono>
#include <string>

#include <sluice/binding.hpp>

namespace sluice::aws {

enum class ProviderKind : std::uint8_t { kAuto, kWebIdentity, kContainer, kInstance };

constexpr auto enum_names(ProviderKind) {
  return std::to_array<EnumName<ProviderKind>>({{"auto", ProviderKind::kAuto},
                                                {"web_identity", ProviderKind::kWebIdentity},
                                                {"container", ProviderKind::kContainer},
                                                {"instance", ProviderKind::kInstance}});
}

struct Settings {
  std::string region{};
  ProviderKind provider = ProviderKind::kAuto;
  std::string access_key_id{};
  Secret secret_access_key{};
  Secret session_token{};
  std::string profile{};
  std::string file{};
  std::string web_identity_token_file{};
  std::string role_arn{};
  std::string role_session_name{};
  Secret external_id{};
  Duration role_duration = std::chrono::hours(1);
  std::string sts_url{};
  std::string container_url{};
  std::string instance_url{};

  static void bind(Binding<Settings>& b) { bind_keys(b, ""); }
  // For a derived struct that has a default region.
  template <typename Config>
  static void bind_keys(Binding<Config>& b, const std::string& default_region) {
    const auto text = [&](const char* key, std::string Config::* member, const char* description) {
      b.optional(key, member, "", description);
    };
    const auto secret = [&](const char* key, Secret Config::* member, const char* description) {
      b.optional(key, member, Secret(), description);
    };
    b.template optional<std::string>("region", &Config::region, default_region, {.min = 0, .max = 64},
                                     "AWS region, such as `eu-west-1`. Empty means that of the environment or profile.");
    b.template optional<ProviderKind>("provider", &Config::provider, ProviderKind::kAuto,
                                      "Where the credentials come from. `auto` never falls back to the EC2 instance's role.");
    text("access_key_id", &Config::access_key_id, "Access key ID.");
    secret("secret_access_key", &Config::secret_access_key, "Secret access key.");
    secret("session_token", &Config::session_token, "Session token of temporary credentials.");
    text("profile", &Config::profile, "Profile name. Empty means AWS_PROFILE, or `default`.");
    text("file", &Config::file, "Profile file. Empty means the shared credentials and config files.");
    b.path("file");
    text("web_identity_token_file", &Config::web_identity_token_file,
         "File with an OIDC token for `role_arn`. Empty means AWS_WEB_IDENTITY_TOKEN_FILE.");
    b.path("web_identity_token_file");
    text("role_arn", &Config::role_arn, "Role to assume with the provider's credentials.");
    text("role_session_name", &Config::role_session_name, "Session name of the role. Empty means AWS_ROLE_SESSION_NAME, or `sluice`.");
    secret("external_id", &Config::external_id, "External ID that the role's trust policy requires.");
    b.template optional<Duration>("role_duration", &Config::role_duration, std::chrono::hours(1),
                                  {std::chrono::minutes(15), std::chrono::hours(12)}, "Lifetime of a role's credentials.");
    text("sts_url", &Config::sts_url, "URL of STS. Empty means AWS_ENDPOINT_URL_STS, or the region's endpoint.");
    text("container_url", &Config::container_url, "URL of the container credentials. Empty means the one that ECS or EKS sets.");
    text("instance_url", &Config::instance_url,
         "URL of the instance metadata service. Empty means AWS_EC2_METADATA_SERVICE_ENDPOINT, or the standard address.");
  }
  // Throws ConfigError. Does no I/O.
  void validate() const;
};

}  // namespace sluice::aws
