// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/aws/services.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include <sluice/http/url.hpp>

#include "connectors/lib/aws/files.hpp"
#include "connectors/lib/aws/responses.hpp"

namespace sluice::aws {

HttpOptions sts_options(HttpOptions http, TlsFiles files, std::string_view origin) {
  std::string host(origin.substr(0, origin.find(':', origin.find(':') + 1)));
  std::ranges::transform(host, host.begin(), [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; });
  if (files == TlsFiles::kForOtherServer &&
      (host.ends_with(".amazonaws.com") || host.ends_with(".amazonaws.com.cn") || host.ends_with(".api.aws"))) {
    http.ca_file = http.cert_file = http.key_file = "";
    http.key_password = {};
  }
  return http;
}

CredentialServices::CredentialServices(const Settings& settings, const Environment& environment, HttpOptions http, std::stop_token stop,
                                       TlsFiles files)
    : settings_(settings), environment_(environment), http_(std::move(http)), stop_(std::move(stop)), files_(files) {
  http_.max_body = kMiB;
  local_http_.connect_timeout = std::min(http_.connect_timeout, Duration{2'000});
  local_http_.total_timeout = std::min(http_.total_timeout, Duration{10'000});
  local_http_.ca_file = http_.ca_file;
}

std::string CredentialServices::perform(const Call& call, const HttpOptions& options,
                                        std::initializer_list<std::string_view> secrets) const {
  std::vector<HttpHeader> headers;
  headers.reserve(call.headers.size());
  for (const auto& [name, value] : call.headers) headers.push_back({name, value});
  HttpResult result = http_perform_once(options, {.method = call.method, .url = call.url, .headers = headers, .body = call.body}, stop_);
  if (result.end == HttpEnd::kCancelled) throw CancelledError();
  if (result.end != HttpEnd::kAnswered) {
    throw CredentialError(fmt::format("no response from {}: {}", call.service, result.problem),
                          result.fault == HttpFault::kUntrustedServer ? result.hint : call.hint);
  }
  if (result.status != 200) {
    const std::string reason = describe_error(result.body, secrets);
    throw CredentialError(fmt::format("{} returned HTTP {}{}{}", call.service, result.status, reason.empty() ? "" : ": ", reason),
                          call.hint);
  }
  return std::move(result.body);
}

Credentials CredentialServices::call_sts(const Role& role, Fields form, const Credentials* caller) const {
  const std::string region = resolve_region(settings_, environment_);
  if (region.empty()) throw CredentialError("STS needs a region", "set aws.region");
  const ParsedUrl url = parse_url(resolve_sts_url(settings_, region, environment_));
  if (!url.problem.empty()) throw CredentialError("the URL of STS is invalid: " + url.problem, "set aws.sts_url");
  const std::size_t host = url.text.find("://") + 3;
  const std::size_t path = std::min(url.text.find('/', host), url.text.size());

  std::string session = settings_.role_session_name.empty() ? environment_("AWS_ROLE_SESSION_NAME") : settings_.role_session_name;
  if (!role.session_name.empty()) session = role.session_name;
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(settings_.role_duration).count();
  form["DurationSeconds"] = role.seconds.empty() ? std::to_string(seconds) : role.seconds;
  form["RoleArn"] = role.arn;
  form["RoleSessionName"] = session.empty() ? "sluice" : std::move(session);
  form["Version"] = "2011-06-15";
  const std::string body = encode_query(form);
  Request request{.method = "POST",
                  .path = url.text.substr(path),
                  .headers = {{"host", url.text.substr(host, path - host)}, {"content-type", "application/x-www-form-urlencoded"}},
                  .body = body};
  if (caller != nullptr) sign(request, *caller, {.service = "sts", .region = region, .now = std::time(nullptr)});
  const Call call{.service = fmt::format("STS at {} ({} {})", url.origin, form["Action"], form["RoleArn"]),
                  .hint = "check the role's trust policy, aws.role_duration, and that the daemon can reach aws.sts_url",
                  .method = request.method,
                  .url = url.text,
                  .headers = request.headers,
                  .body = body};
  const std::string_view token = caller != nullptr ? caller->session_token.reveal() : std::string_view(form["WebIdentityToken"]);
  return parse_sts_credentials(perform(call, sts_options(http_, files_, url.origin), {token, role.external_id.reveal()}), call.service);
}

Credentials CredentialServices::assume_role(const Role& role, const Credentials& caller) const {
  Fields form{{"Action", "AssumeRole"}};
  if (!role.external_id.empty()) form["ExternalId"] = role.external_id.reveal();
  return call_sts(role, std::move(form), &caller);
}

Credentials CredentialServices::web_identity(const Role& role, const std::string& token_file) const {
  return call_sts(role, {{"Action", "AssumeRoleWithWebIdentity"}, {"WebIdentityToken", std::string(read_token(token_file).reveal())}},
                  nullptr);
}

Credentials CredentialServices::container(const std::string& url) const {
  const std::string token_file = environment_("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  const Secret token = token_file.empty() ? Secret(environment_("AWS_CONTAINER_AUTHORIZATION_TOKEN")) : read_token(token_file);
  // On ECS, the URL's path is the secret.
  Call call{.service = "the container credential service at " + parse_url(url).origin,
            .hint = "check the task's role, or the pod's identity association and agent",
            .url = url};
  if (token.reveal().find_first_of("\r\n") != std::string_view::npos) {
    throw CredentialError("the container's authorization token contains a line break", "correct AWS_CONTAINER_AUTHORIZATION_TOKEN");
  }
  if (!token.empty()) call.headers["authorization"] = token.reveal();
  return parse_json_credentials(perform(call, local_http_, {token.reveal()}), call.service);
}

Credentials CredentialServices::instance() const {
  if (environment_("AWS_EC2_METADATA_DISABLED") == "true") {
    throw CredentialError("AWS_EC2_METADATA_DISABLED forbids instance credentials", "unset it, or change aws.provider");
  }
  const std::string base = resolve_instance_url(settings_, environment_);
  Call call{.service = "the instance metadata service at " + parse_url(base).origin,
            .hint = "enable IMDSv2; in a container, the instance needs a metadata hop limit of at least 2",
            .method = "PUT",
            .url = base + "/latest/api/token",
            .headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "60"}}};
  const auto first_line = [&](std::string_view secret) {
    const std::string text = perform(call, local_http_, {secret});
    return text.substr(0, text.find_first_of("\r\n"));
  };
  const std::string token = first_line("");
  call.hint = "attach an instance profile with a role to the instance";
  call.method = "GET";
  call.url = base + "/latest/meta-data/iam/security-credentials/";
  call.headers = {{"x-aws-ec2-metadata-token", token}};
  const std::string role = first_line(token);
  if (role.empty()) throw CredentialError(call.service + " lists no role", call.hint);
  // These characters are valid in a role's name, and the service expects them as they are.
  for (const char& c : role)
    call.url += std::string_view("+=,@").find(c) != std::string_view::npos ? std::string(1, c) : url_encode({&c, 1});
  return parse_json_credentials(perform(call, local_http_, {token}), call.service);
}

}  // namespace sluice::aws
