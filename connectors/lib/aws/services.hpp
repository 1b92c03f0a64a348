// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <initializer_list>
#include <stop_token>
#include <string>

#include <sluice/http_client.hpp>

#include "connectors/lib/aws/endpoints.hpp"
#include "connectors/lib/aws/signature.hpp"

namespace sluice::aws {

// Whether the TLS files were set for STS, or for another server such as a private S3.
enum class TlsFiles : std::uint8_t { kForSts, kForOtherServer };

// The files of another server apply to a private STS, but not to one of AWS.
[[nodiscard]] HttpOptions sts_options(HttpOptions http, TlsFiles files, std::string_view origin);

struct Role {
  std::string arn{};
  std::string session_name{};  // empty means that of the settings
  Secret external_id{};
  std::string seconds{};  // likewise
};

// Requests temporary credentials. Each function makes one attempt and throws CredentialError or CancelledError.
class CredentialServices {
 public:
  // `settings` and `environment` must outlive this object. `http` applies to STS; the local services never use a proxy.
  CredentialServices(const Settings& settings, const Environment& environment, HttpOptions http, std::stop_token stop, TlsFiles files);

  [[nodiscard]] Credentials assume_role(const Role& role, const Credentials& caller) const;
  [[nodiscard]] Credentials web_identity(const Role& role, const std::string& token_file) const;
  [[nodiscard]] Credentials container(const std::string& url) const;
  // IMDSv2 only.
  [[nodiscard]] Credentials instance() const;

 private:
  struct Call {
    std::string service{};  // for messages
    const char* hint = "";
    std::string_view method = "GET";
    std::string url{};
    Fields headers{};
    std::string_view body{};
  };

  // Signs the request if `caller` is not null.
  [[nodiscard]] Credentials call_sts(const Role& role, Fields form, const Credentials* caller) const;
  [[nodiscard]] std::string perform(const Call& call, const HttpOptions& options, std::initializer_list<std::string_view> secrets) const;

  const Settings& settings_;
  const Environment& environment_;
  HttpOptions http_;
  HttpOptions local_http_;
  std::stop_token stop_;
  TlsFiles files_;
};

}  // namespace sluice::aws
