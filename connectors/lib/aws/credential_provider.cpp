// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/aws/credential_provider.hpp"

#include <algorithm>

#include "connectors/lib/aws/credential_process.hpp"

namespace sluice::aws {
namespace {

constexpr std::time_t kRenewalMarginSeconds = 900;
constexpr int kSourceProfilesMax = 8;
constexpr std::time_t kRetrySeconds = 30;
constexpr std::time_t kUnknownLifetimeSeconds = 300;

std::time_t renewal_time(const Credentials& credentials, std::time_t now) {
  if (credentials.expires == 0) return now + kUnknownLifetimeSeconds;
  // The server decides whether they are valid: the clocks may differ, and EC2 extends expired credentials during an outage.
  if (credentials.expires <= now) return now + kRetrySeconds;
  return credentials.expires - std::min(kRenewalMarginSeconds, (credentials.expires - now) / 2);
}

}  // namespace

CredentialProvider::CredentialProvider(Settings settings, HttpOptions http, std::stop_token stop, Ambient ambient, TlsFiles files)
    : settings_(std::move(settings)),
      ambient_(std::move(ambient)),
      stop_(stop),
      services_(settings_, ambient_.environment, std::move(http), std::move(stop), files) {}

Credentials CredentialProvider::get() {
  const std::scoped_lock lock(mutex_);
  const std::time_t now = ambient_.now();
  if (cached_ && now >= fetched_at_ && now < renew_at_) return *cached_;
  try {
    const Fetched fetched = fetch();
    cached_ = fetched.remote ? std::optional(fetched.credentials) : std::nullopt;
    fetched_at_ = now;
    renew_at_ = renewal_time(fetched.credentials, now);
    rejected_ = false;
    return fetched.credentials;
  } catch (const CredentialError&) {
    const std::time_t later = ambient_.now();
    if (!cached_ || rejected_ || cached_->expires <= later) throw;
    renew_at_ = std::min(later + kRetrySeconds, cached_->expires);
    return *cached_;
  }
}

void CredentialProvider::invalidate() {
  const std::scoped_lock lock(mutex_);
  renew_at_ = std::min(renew_at_, fetched_at_ + 1);
  rejected_ = true;
}

CredentialProvider::Fetched CredentialProvider::fetch() const {
  Fetched base = fetch_base();
  // A role cannot assume itself unless its trust policy says so.
  if (settings_.role_arn.empty() || settings_.role_arn == base.role_arn) return base;
  return {.credentials = services_.assume_role({.arn = settings_.role_arn, .external_id = settings_.external_id}, base.credentials),
          .remote = true};
}

CredentialProvider::Fetched CredentialProvider::fetch_base() const {
  if (settings_.provider == ProviderKind::kInstance) return {.credentials = services_.instance(), .remote = true};
  if (settings_.provider == ProviderKind::kContainer) return from_container();
  if (settings_.provider == ProviderKind::kWebIdentity || !settings_.web_identity_token_file.empty()) return from_web_identity();
  if (!settings_.access_key_id.empty()) return {{settings_.access_key_id, settings_.secret_access_key, settings_.session_token}};
  return discover();
}

CredentialProvider::Fetched CredentialProvider::discover() const {
  const Environment& environment = ambient_.environment;
  const bool names_profile = !settings_.profile.empty() || !settings_.file.empty();
  if (!names_profile && !environment("AWS_ACCESS_KEY_ID").empty()) return from_environment();
  // Earlier releases did not read the config file, so it must not replace an identity that they found.
  if (const Credentials keys = files_.stored_keys(); keys.complete()) return {keys};
  // A profile that was asked for, or a service that fails, never gives way to another identity.
  if (!names_profile && environment("AWS_PROFILE").empty()) {
    if (!environment("AWS_WEB_IDENTITY_TOKEN_FILE").empty()) return from_web_identity();
    if (!resolve_container_url(settings_, environment).empty()) return from_container();
  }
  return from_profile(files_.selected(), 0);
}

CredentialProvider::Fetched CredentialProvider::from_environment() const {
  const Environment& environment = ambient_.environment;
  const Credentials keys{environment("AWS_ACCESS_KEY_ID"), Secret(environment("AWS_SECRET_ACCESS_KEY")),
                         Secret(environment("AWS_SESSION_TOKEN"))};
  if (keys.complete()) return {keys};
  throw CredentialError(keys.access_key_id.empty() ? "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not both set"
                                                   : "AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not",
                        "set both");
}

CredentialProvider::Fetched CredentialProvider::from_web_identity() const {
  const bool configured = !settings_.web_identity_token_file.empty();
  const std::string file = configured ? settings_.web_identity_token_file : ambient_.environment("AWS_WEB_IDENTITY_TOKEN_FILE");
  std::string role = configured ? "" : ambient_.environment("AWS_ROLE_ARN");
  if (role.empty()) role = settings_.role_arn;
  if (file.empty() || role.empty()) {
    throw CredentialError(file.empty() ? "AWS_WEB_IDENTITY_TOKEN_FILE is not set" : "AWS_ROLE_ARN is not set",
                          "annotate the service account and restart the pod, or set aws.web_identity_token_file and aws.role_arn");
  }
  return {.credentials = services_.web_identity({.arn = role}, file), .remote = true, .role_arn = role};
}

CredentialProvider::Fetched CredentialProvider::from_container() const {
  const std::string url = resolve_container_url(settings_, ambient_.environment);
  if (url.empty()) {
    throw CredentialError("neither AWS_CONTAINER_CREDENTIALS_RELATIVE_URI nor AWS_CONTAINER_CREDENTIALS_FULL_URI is set",
                          "give the task or pod a role, or set aws.container_url");
  }
  return {.credentials = services_.container(url), .remote = true};
}

CredentialProvider::Fetched CredentialProvider::from_profile(const std::string& name, int depth) const {
  const Profile profile = files_.read(name);
  // A definition from the API can name `file`, and must not reach programs, other files or the daemon's identity through it.
  for (const std::string key : {"credential_process", "credential_source", "web_identity_token_file"}) {
    if (settings_.file.empty() || profile.get(key).empty()) continue;
    throw CredentialError(key + " is not allowed in aws.file", "remove aws.file, and put the profile in ~/.aws/config or AWS_CONFIG_FILE");
  }
  const Role role{.arn = profile.get("role_arn"),
                  .session_name = profile.get("role_session_name"),
                  .external_id = Secret(profile.get("external_id")),
                  .seconds = profile.get("duration_seconds")};
  if (role.arn.empty() || (depth > 0 && profile.keys().complete())) return from_program_or_keys(name, profile);
  if (!profile.get("mfa_serial").empty())
    throw CredentialError("the profile [" + name + "] needs an MFA code (mfa_serial), which is not supported", "use a role without MFA");
  const std::string token_file = profile.get("web_identity_token_file");
  return {.credentials = token_file.empty() ? services_.assume_role(role, role_source(name, profile, depth).credentials)
                                            : services_.web_identity(role, token_file),
          .remote = true,
          .role_arn = role.arn};
}

CredentialProvider::Fetched CredentialProvider::from_program_or_keys(const std::string& name, const Profile& profile) const {
  if (profile.keys().complete()) return {profile.keys()};
  if (const std::string command = profile.get("credential_process"); !command.empty())
    return {.credentials = run_credential_process(command, name, stop_), .remote = true};
  const bool uses_sso = !profile.get("sso_session").empty() || !profile.get("sso_start_url").empty();
  if (!uses_sso && profile.get("login_session").empty()) files_.throw_no_credentials(name);
  throw CredentialError(
      "the profile [" + name + "] uses " + (uses_sso ? "IAM Identity Center (SSO)" : "aws login") + ", which is not supported",
      "use another profile with credential_process = aws configure export-credentials --profile " + name);
}

CredentialProvider::Fetched CredentialProvider::role_source(const std::string& name, const Profile& profile, int depth) const {
  const std::string source = profile.get("source_profile");
  const std::string service = profile.get("credential_source");
  if (source.empty() == service.empty())
    throw CredentialError("the role of the profile [" + name + "] needs either source_profile or credential_source", "correct the profile");
  if (depth >= kSourceProfilesMax) throw CredentialError("source_profile forms a loop through [" + name + ']', "correct the profile");
  if (source == name) return from_program_or_keys(name, profile);
  if (!source.empty()) return from_profile(source, depth + 1);
  if (service == "Environment") return from_environment();
  if (service == "EcsContainer") return from_container();
  if (service == "Ec2InstanceMetadata") return {services_.instance()};
  throw CredentialError("the profile [" + name + "] has an unknown credential_source",
                        "use Environment, EcsContainer or Ec2InstanceMetadata");
}

}  // namespace sluice::aws
