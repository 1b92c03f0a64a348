// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/credential_reloader.hpp"

#include <pthread.h>
#include <algorithm>

#include <utility>

#include "runtime/base/files.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/keys/kafka_api_schema.hpp"
#include "runtime/config/loader.hpp"

namespace sluice::app {
namespace {

http::ApiKeys api_keys_of(const config::HttpConfig& settings, bool serves_kafka) {
  http::ApiKeys keys;
  for (const config::ApiKeyConfig& key : settings.api_keys) {
    logging::add_secrets({key.key});
    keys.add(key.name, http::parse_role(key.role), key.key, key.streams);
    if (serves_kafka) keys.add_scram(key.key);
  }
  return keys;
}

std::size_t hash_contents(const config::HttpTlsConfig& tls) {
  return std::hash<std::string>()(files::read(tls.cert_file).value_or("") + files::read(tls.key_file).value_or(""));
}

}  // namespace

CredentialReloader::CredentialReloader(config::DaemonConfig running) : running_(std::move(running)) {
  if (config::serves_tls(running_)) tls_files_ = running_.http.tls;
}

Result<http::Credentials> CredentialReloader::load() {
  if (!running_.http.api_keys.empty()) current_.keys = api_keys_of(running_.http, running_.kafka_api.has_value());
  if (tls_files_) SLUICE_CHECK(load_certificate());
  return current_;
}

void CredentialReloader::start(Apply apply) {
  apply_ = std::move(apply);
  thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

CredentialReloader::Report CredentialReloader::reload(bool dry_run) {
  const std::lock_guard lock(mutex_);
  Report report = reload_locked(dry_run);
  if (dry_run) return report;
  if (!report.error.empty()) logging::Logger().error("{}", report.error);
  for (const std::string& warning : report.warnings) logging::Logger().warn("{}", warning);
  return report;
}

CredentialReloader::Report CredentialReloader::reload_locked(bool dry_run) {
  const auto next = config::reload_daemon_config(running_, config::process_environment());
  if (!next) {
    if (current_.keys || current_.certificate)
      return {.error = "the previous API keys and certificate stay in use: " + next.error().message()};
    const bool wants_keys =
        std::ranges::any_of(config::runs_job_set(running_) ? config::job_set_files(running_.job_paths) : std::vector{running_.file},
                            [](const auto& file) { return files::read(file).value_or("").contains("api_key"); });
    return {.error = wants_keys ? "the API still requires no key: " + next.error().message() : ""};
  }
  Report report;
  if (current_.keys && next->http.api_keys.empty()) {
    report.warnings.emplace_back("no API keys are left, so `http.address` accepts none; after a restart it will not require a key");
  }
  if (const auto& tls = next->http.tls; tls && tls_files_) {
    if (const auto checked = http::Certificate::load(tls->cert_file, tls->key_file); !checked) {
      report.error = "the previous certificate stays in use: " + checked.error().message();
    } else if (!dry_run) {
      tls_files_ = tls;
      if (const auto loaded = load_certificate(); !loaded) report.error = loaded.error().message();
    }
  }
  if (dry_run) return report;
  if (current_.keys || !next->http.api_keys.empty()) current_.keys = api_keys_of(next->http, running_.kafka_api.has_value());
  apply_(current_);
  if (current_.keys) logging::Logger().info("loaded {} API key(s)", next->http.api_keys.size());
  return report;
}

Result<void> CredentialReloader::load_certificate() {
  tls_files_hash_ = hash_contents(*tls_files_);
  SLUICE_TRY(current_.certificate, http::Certificate::load(tls_files_->cert_file, tls_files_->key_file));
  const bool expired = current_.certificate->expired();
  logging::Logger().log(expired ? logging::Level::kWarn : logging::Level::kInfo, "loaded the TLS certificate {}, which {} at {}",
                        tls_files_->cert_file.string(), expired ? "expired" : "expires", current_.certificate->expiry());
  auto life = pipeline::read_certificate_life(tls_files_->cert_file.string(), /*is_identity=*/true);
  const std::lock_guard lock(life_mutex_);
  certificate_life_ = std::move(life);
  return {};
}

std::optional<plugin::Condition> CredentialReloader::certificate_expiry() const {
  const std::lock_guard lock(life_mutex_);
  return certificate_life_ ? pipeline::expiry_condition(*certificate_life_, system_clock().wall()) : std::nullopt;
}

void CredentialReloader::request() {
  const std::lock_guard lock(request_mutex_);
  requested_ = true;
  request_made_.notify_one();
}

void CredentialReloader::run(const std::stop_token& stop) {
  pthread_setname_np(pthread_self(), "sluice-access");
  for (;;) {
    std::unique_lock request_lock(request_mutex_);
    request_made_.wait_for(request_lock, stop, running_.reload.interval, [this] { return requested_; });
    const bool requested = std::exchange(requested_, false);
    request_lock.unlock();
    if (stop.stop_requested()) return;
    if (requested) reload(/*dry_run=*/false);

    const std::lock_guard lock(mutex_);
    if (!tls_files_ || hash_contents(*tls_files_) == tls_files_hash_) continue;
    if (const auto loaded = load_certificate()) {
      apply_(current_);
    } else {
      logging::Logger().warn("the previous certificate stays in use: {}", loaded.error().message());
    }
  }
}

}  // namespace sluice::app
