// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "runtime/api/http/access/credentials.hpp"
#include "runtime/config/daemon_config.hpp"
#include "runtime/pipeline/health/certificate_expiry.hpp"

namespace sluice::app {

// Loads the API keys and the TLS certificate, and keeps them current. Thread-safe.
//
// A reload never turns TLS or authentication off. Keys and certificate are replaced independently, so a bad certificate does not delay
// the revocation of a key.
class CredentialReloader {
 public:
  using Apply = std::function<void(http::Credentials)>;
  struct Report {
    std::string error{};  // empty on success
    std::vector<std::string> warnings{};
  };

  // `running` is the configuration that the daemon started with.
  explicit CredentialReloader(config::DaemonConfig running);

  // Call once, before start().
  [[nodiscard]] Result<http::Credentials> load();
  // From now on, passes new credentials to `apply` and watches the certificate files.
  void start(Apply apply);
  // Reads sluice.toml again, and logs the report unless this is a dry run.
  Report reload(bool dry_run);
  // Reloads in the background.
  void request();
  // Says if the certificate in use has expired or is about to. Does not wait for a reload.
  [[nodiscard]] std::optional<plugin::Condition> certificate_expiry() const;

 private:
  Report reload_locked(bool dry_run);
  Result<void> load_certificate();
  void run(const std::stop_token& stop);

  const config::DaemonConfig running_;
  Apply apply_;

  std::mutex mutex_;  // guards the next three
  http::Credentials current_;
  std::optional<config::HttpTlsConfig> tls_files_;
  std::size_t tls_files_hash_ = 0;  // of their contents at the last attempt to load them

  mutable std::mutex life_mutex_;
  std::optional<pipeline::CertificateLife> certificate_life_;

  std::mutex request_mutex_;
  std::condition_variable_any request_made_;
  bool requested_ = false;
  std::jthread thread_;
};

}  // namespace sluice::app
