// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <string>

#include <sluice/http_settings.hpp>
#include <sluice/retry_call.hpp>

#include "connectors/lib/aws/settings.hpp"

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

inline constexpr const char* kDefaultRegion = "us-east-1";

struct AwsTable : aws::Settings {
  static void bind(Binding<AwsTable>& b) { bind_keys(b, kDefaultRegion); }
};

// The keys that both S3 connectors have.
struct ClientSettings : HttpSettings {
  std::string bucket{};
  std::string url{};
  Addressing addressing = Addressing::kAuto;
  AwsTable aws{};
  RetryKeys connect{};

  // Declares every key but `bucket`, which only the source requires.
  template <typename Config>
  static void bind_client(Binding<Config>& b) {
    b.template optional<std::string>("url", &Config::url, "",
                                     "URL of an S3-compatible server, without a path. Empty means the profile's `endpoint_url`, or AWS.");
    b.template optional<Addressing>(
        "addressing", &Config::addressing, Addressing::kAuto,
        "Whether the bucket goes in the URL's path or host. `auto` uses the path with a custom `url` or a dotted bucket name.");
    b.template section<AwsTable>("aws", &Config::aws, "AWS credentials, region and role.");
    b.alias("endpoint", "url");
    b.alias("region", "aws.region");
    for (const std::string key : {"access_key_id", "secret_access_key", "session_token", "profile", "file"}) {
      b.alias("credentials." + key, "aws." + key);
    }
    bind_http(b);
    bind_connect<Config>(b, &Config::connect);
  }
  // Throws ConfigError. Does no I/O.
  void validate_client() const;
  // A copy with the profile's URL, if `url` is empty, and with a region. It may read the profile files.
  [[nodiscard]] ClientSettings resolved() const;
  [[nodiscard]] BucketAddress address() const;
};

}  // namespace sluice::s3
