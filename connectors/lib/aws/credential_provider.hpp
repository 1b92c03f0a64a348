// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <ctime>
#include <functional>
#include <mutex>
#include <optional>

#include "connectors/lib/aws/files.hpp"
#include "connectors/lib/aws/services.hpp"

namespace sluice::aws {

// What the provider reads from its process. Tests replace it.
struct Ambient {
  Environment environment = process_environment;
  std::function<std::time_t()> now = [] { return std::time(nullptr); };
};

// Supplies the credentials that the settings select, and renews temporary ones before they expire. [any thread]
class CredentialProvider {
 public:
  // Does no I/O. `http` has the timeouts, TLS files and proxy for STS. `stop` cancels a request.
  CredentialProvider(Settings settings, HttpOptions http, std::stop_token stop, Ambient ambient = {}, TlsFiles files = TlsFiles::kForSts);

  // Call it for each request; it blocks only to renew. Renewal starts 15 minutes before the expiry, or halfway there if that is later.
  // If it fails, the old credentials are used until they expire. Throws CredentialError or CancelledError.
  [[nodiscard]] Credentials get();
  // Call it when a server rejects the credentials as expired or unknown. The next get() renews them, at most once a second.
  void invalidate();

 private:
  struct Fetched {
    Credentials credentials{};
    bool remote = false;  // local credentials are read again for each request
    std::string role_arn{};
  };

  [[nodiscard]] Fetched fetch() const;
  [[nodiscard]] Fetched fetch_base() const;
  [[nodiscard]] Fetched discover() const;
  [[nodiscard]] Fetched from_web_identity() const;
  [[nodiscard]] Fetched from_container() const;
  [[nodiscard]] Fetched from_environment() const;
  // `depth` counts the profiles that have led to this one.
  [[nodiscard]] Fetched from_profile(const std::string& name, int depth) const;
  [[nodiscard]] Fetched from_program_or_keys(const std::string& name, const Profile& profile) const;
  [[nodiscard]] Fetched role_source(const std::string& name, const Profile& profile, int depth) const;

  Settings settings_;
  Ambient ambient_;
  ProfileFiles files_{settings_, ambient_.environment};
  std::stop_token stop_;
  CredentialServices services_;
  std::mutex mutex_;
  std::optional<Credentials> cached_;
  std::time_t fetched_at_ = 0;
  std::time_t renew_at_ = 0;
  bool rejected_ = false;
};

}  // namespace sluice::aws
