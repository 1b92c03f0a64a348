// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/aws/credential_provider.hpp"

#include <algorithm>

#include "connectors/lib/aws/files.hpp"

namespace sluice::aws {
namespace {

constexpr std::time_t kRenewalMarginSeconds = 900;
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
  return {.credentials = services_.assume_role(base.credentials), .remote = true};
}

CredentialProvider::Fetched CredentialProvider::fetch_base() const {
  if (settings_.provider == ProviderKind::kInstance) return {.credentials = services_.instance(), .remote = true};
  if (settings_.provider == ProviderKind::kContainer) return from_container();
  if (settings_.provider == ProviderKind::kWebIdentity || !settings_.web_identity_token_file.empty()) return from_web_identity();
  if (!settings_.access_key_id.empty()) return {{settings_.access_key_id, settings_.secret_access_key, settings_.session_token}};
  return !settings_.profile.empty() || !settings_.file.empty() ? from_profile() : discover();
}

CredentialProvider::Fetched CredentialProvider::discover() const {
  const Environment& environment = ambient_.environment;
  const Credentials keys{environment("AWS_ACCESS_KEY_ID"), Secret(environment("AWS_SECRET_ACCESS_KEY")),
                         Secret(environment("AWS_SESSION_TOKEN"))};
  if (keys.complete()) return {keys};
  if (!keys.access_key_id.empty()) throw CredentialError("AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not", "set both");
  try {
    return from_profile();
  } catch (const CredentialError&) {
    // A profile that was asked for, or a service that fails, never gives way to another identity.
    if (!environment("AWS_PROFILE").empty()) throw;
    if (!environment("AWS_WEB_IDENTITY_TOKEN_FILE").empty()) return from_web_identity();
    if (!resolve_container_url(settings_, environment).empty()) return from_container();
    throw;
  }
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
  return {.credentials = services_.web_identity(role, file), .remote = true, .role_arn = role};
}

CredentialProvider::Fetched CredentialProvider::from_container() const {
  const std::string url = resolve_container_url(settings_, ambient_.environment);
  if (url.empty()) {
    throw CredentialError("neither AWS_CONTAINER_CREDENTIALS_RELATIVE_URI nor AWS_CONTAINER_CREDENTIALS_FULL_URI is set",
                          "give the task or pod a role, or set aws.container_url");
  }
  return {.credentials = services_.container(url), .remote = true};
}

CredentialProvider::Fetched CredentialProvider::from_profile() const {
  std::string file = settings_.file.empty() ? ambient_.environment("AWS_SHARED_CREDENTIALS_FILE") : settings_.file;
  if (file.empty()) file = ambient_.environment("HOME") + "/.aws/credentials";
  const std::string profile = settings_.profile.empty() ? ambient_.environment("AWS_PROFILE") : settings_.profile;
  return {read_profile(file, profile.empty() ? "default" : profile)};
}

}  // namespace sluice::aws
