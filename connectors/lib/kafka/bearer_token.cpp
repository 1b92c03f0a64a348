// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/kafka/bearer_token.hpp"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <memory>

#include <sluice/base64.hpp>

#include "connectors/lib/aws/credential_provider.hpp"
#include "connectors/lib/aws/endpoints.hpp"
#include "connectors/lib/aws/signature.hpp"

namespace sluice::kafka {
namespace {

constexpr std::chrono::seconds kMskTokenLifetime{900};
constexpr std::chrono::hours kFixedTokenLifetime{24};

// The unpadded base64url form of a presigned URL, as AWS's aws-msk-iam-sasl-signer libraries make it.
BearerToken sign_msk_token(const aws::Credentials& credentials, const std::string& region) {
  const std::time_t now = std::time(nullptr);
  const std::string host = "kafka." + region + ".amazonaws.com";
  const std::string query = aws::presign({.method = "GET", .query = {{"Action", "kafka-cluster:Connect"}}, .headers = {{"host", host}}},
                                         credentials, {.service = "kafka-cluster", .region = region, .now = now}, kMskTokenLifetime);
  std::string token = base64_encode("https://" + host + "/?" + query + "&User-Agent=sluice");
  std::ranges::replace(token, '+', '-');
  std::ranges::replace(token, '/', '_');
  std::erase(token, '=');
  // MSK rejects the token once the credentials behind it expire.
  const std::chrono::seconds left = credentials.expires == 0 ? kMskTokenLifetime : std::chrono::seconds(credentials.expires - now);
  return {Secret(std::move(token)), std::min(left, kMskTokenLifetime)};
}

TokenSource msk_token_source(const ClientSettings& settings, const HttpSettings& http, const std::stop_token& stop) {
  aws::Settings account = settings.aws;
  if (account.region.empty()) account.region = msk_region_of(settings.brokers.front());
  account.region = aws::resolve_region(account);
  if (account.region.empty()) throw ConfigError("/aws/region", "AWS_MSK_IAM needs the cluster's region", "set aws.region or AWS_REGION");
  const auto provider = std::make_shared<aws::CredentialProvider>(account, http.http_options(), stop);
  return [provider, region = account.region] { return sign_msk_token(provider->get(), region); };
}

}  // namespace

TokenSource make_token_source(const ClientSettings& settings, const std::stop_token& stop) {
  const HttpSettings http = settings.token_http();
  if (settings.uses_msk_iam()) return msk_token_source(settings, http, stop);
  if (!settings.token.empty()) return [&settings] { return BearerToken{settings.token, kFixedTokenLifetime}; };
  if (!settings.oauth2.is_used()) return {};
  return [&settings, http, stop] {
    const OauthGrant grant = request_oauth_token(settings.oauth2, http, stop);
    return BearerToken{grant.token, grant.lifetime};
  };
}

std::string msk_region_of(std::string_view broker) {
  const std::size_t end = broker.find(".amazonaws.com");
  if (end == std::string_view::npos) return {};
  const std::size_t dot = broker.substr(0, end).rfind('.');
  if (dot == std::string_view::npos) return {};
  const std::string_view cluster = broker.substr(0, dot);
  if (!cluster.ends_with(".kafka") && !cluster.ends_with(".kafka-serverless")) return {};
  return std::string(broker.substr(dot + 1, end - dot - 1));
}

}  // namespace sluice::kafka
