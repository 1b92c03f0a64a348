// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/stopped_source_retry.hpp"

#include "runtime/app/commands/offline/stopped_log.hpp"
#include "runtime/config/loader.hpp"

namespace sluice::app {

Result<std::optional<pipeline::SourceRetryReport>> retry_stopped_source(const std::filesystem::path& config_file, const std::string& key,
                                                                        const pipeline::SourceRetryRequest& request) {
  std::optional<pipeline::SourceRetryReport> report;
  const auto retry = [&](const store::Store& store, const pipeline::DesiredState& all) -> Result<void> {
    // An invalid file may define a sink whose rows the retry could overwrite.
    if (!all.rejected.empty()) return fail(config::Errc::kInvalid, all.rejected.front().message);
    const pipeline::DesiredConnector* source = nullptr;
    pipeline::RetryReaders readers;
    for (const pipeline::DesiredConnector& connector : all.connectors) {
      if (connector.config.type == config::ConnectorType::kSink) {
        readers.sinks.push_back(pipeline::to_known_sink(connector.config));
        readers.local.push_back(connector.config);
      } else if (connector.config.key == key) {
        source = &connector;
      }
    }
    if (source == nullptr) return {};
    SLUICE_TRY(report, pipeline::retry_source_dead_letters(store, *source, readers, request));
    return {};
  };
  SLUICE_CHECK(change_stopped_log(config_file, retry));
  return report;
}

}  // namespace sluice::app
