// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/credential_watch.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "runtime/base/files.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/config/referenced_files.hpp"
#include "runtime/pipeline/health/certificate_expiry.hpp"
#include "runtime/pipeline/health/resource_report.hpp"

namespace sluice::app {
namespace {

bool reads_snapshot(const pipeline::ConnectorStatus& status) {
  return status.type == config::ConnectorType::kSource &&
         std::ranges::any_of(status.tables, [](const plugin::TableStatus& table) { return table.state == "snapshot"; });
}

bool needs_credentials(const pipeline::ConnectorStatus& status) {
  using enum pipeline::State;
  if (status.state == kRetrying || status.state == kError) return true;
  if ((status.state == kStalled || status.state == kConnecting) && status.last_error && status.last_error->at >= status.last_success_at)
    return true;
  if (reads_snapshot(status)) return false;
  return std::ranges::any_of(status.resource_conditions, [](const plugin::Condition& condition) {
    return condition.code == pipeline::kCertificateExpiringCode || condition.code == pipeline::kCertificateExpiredCode ||
           condition.code == pipeline::kCheckFailedCode;
  });
}

}  // namespace

definitions::FileVersions changed_credentials(const config::ConnectorConfig& connector) {
  definitions::FileVersions changed;
  for (const config::ReferencedFile& file : connector.referenced_files) {
    if (!config::holds_credential(file)) continue;
    if (std::string version = config::file_version(file.path); version != file.version) changed[file.path] = std::move(version);
  }
  return changed;
}

bool CredentialWatch::has_edits(const config::ConnectorConfig& connector) const {
  const auto is_edited = [](const config::ReferencedFile& file) {
    return !config::holds_credential(file) && config::file_version(file.path) != file.version;
  };
  if (std::ranges::any_of(connector.referenced_files, is_edited)) return true;
  const std::string& loaded_text = connector.loaded.file_text;
  if (!loaded_text.empty() && files::read(connector.origin.file).value_or("") != loaded_text) return true;
  const auto next = upgrades_.with_current_plugin(connector);
  // The reloader retries a plugin that times out.
  return next ? next->resolved_plugin != connector.resolved_plugin : !config::is_plugin_timeout(next.error().message());
}

std::vector<const config::ConnectorConfig*> CredentialWatch::poll(const pipeline::DesiredState& applied) {
  std::set<std::string> in_need = placer_.conflicting_connectors();
  for (const pipeline::ConnectorStatus& status : supervisor_.glance()) {
    if (needs_credentials(status)) in_need.insert(status.key);
  }
  std::vector<const config::ConnectorConfig*> outdated;
  std::map<std::string, Change> previous = std::exchange(changes_, {});
  for (const pipeline::DesiredConnector& connector : applied.connectors) {
    const config::ConnectorConfig& settings = connector.config;
    const bool is_in_need = in_need.contains(upgrades_.running_key(settings));
    if (!is_in_need && !previous.contains(settings.key)) continue;
    definitions::FileVersions versions = changed_credentials(settings);
    if (versions.empty()) continue;
    const Change& before = previous[settings.key];
    const bool is_stable = before.versions == versions;
    changes_[settings.key] = {std::move(versions), is_stable && (before.is_handled || is_in_need)};
    if (!is_stable || before.is_handled || !is_in_need) continue;
    const auto is_edited_part = [&](const pipeline::DesiredConnector& part) {
      return part.config.origin.file == settings.origin.file && has_edits(part.config);
    };
    if (std::ranges::any_of(applied.connectors, is_edited_part)) {
      logging::Logger(settings.key).warn("a secret or certificate file has changed, but so has the job or its plugin; run `sluice reload`");
    } else {
      outdated.push_back(&settings);
    }
  }
  return outdated;
}

}  // namespace sluice::app
