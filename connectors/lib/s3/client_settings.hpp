// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <string>

#include <sluice/http_settings.hpp>
#include <sluice/retry_call.hpp>

#include "connectors/lib/s3/credentials.hpp"

namespace sluice::s3 {

enum class Addressing : std::uint8_t { kAuto, kPath, kVirtual };

constexpr auto enum_names(Addressing) {
  return std::to_array<EnumName<Addressing>>({{"auto", Addressing::kAuto}, {"path", Addressing::kPath}, {"virtual", Addressing::kVirtual}});
}

struct BucketAddress {
  std::string scheme{};  // with "://"
  std::string host{};    // with the port, if any
  std::string path{};    // ends with a slash
};

// The keys that both S3 connectors have.
struct ClientSettings : HttpSettings {
  std::string bucket{};
  std::string region{};
  std::string endpoint{};
  Addressing addressing = Addressing::kAuto;
  CredentialSettings credentials{};
  RetryKeys connect{};

  template <typename Config>
  static void bind_client(Binding<Config>& b) {
    b.template required<std::string>("bucket", &Config::bucket, {.min = 3, .max = 255}, "Name of an existing bucket.");
    b.template optional<std::string>("region", &Config::region, "us-east-1", {.min = 1, .max = 64}, "Region of the bucket.");
    b.template optional<std::string>("endpoint", &Config::endpoint, "", "URL of an S3-compatible server, without a path. Empty means AWS.");
    b.template optional<Addressing>(
        "addressing", &Config::addressing, Addressing::kAuto,
        "Whether the bucket goes in the URL's path or host. `auto` uses the path with a custom endpoint or a dotted bucket name.");
    b.template section<CredentialSettings>("credentials", &Config::credentials, "Credentials that sign the requests.");
    bind_http(b);
    bind_connect<Config>(b, &Config::connect);
  }
  // Throws ConfigError. Does no I/O.
  void validate_client() const;
  [[nodiscard]] BucketAddress address() const;
};

}  // namespace sluice::s3
