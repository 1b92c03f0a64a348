// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/isolation/isolated_plugin.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <sluice/abi/splits.h>

#include "runtime/plugin/instance.hpp"
#include "runtime/plugin/isolation/message.hpp"
#include "runtime/plugin/isolation/remote.hpp"
#include "runtime/plugin/plugin.hpp"
#include "runtime/plugin/projects/releases.hpp"

namespace sluice::isolation {

namespace {

class IsolatedPlugin final : public plugin::LoadedPlugin {
 public:
  IsolatedPlugin(plugin::PluginDescription description, RemoteOptions options)
      : LoadedPlugin(std::move(description)), options_(std::move(options)), release_(plugin::hold_release(options_.process.file)) {}

  const sluice_sink* create_sink(std::uint32_t index, const sluice_host* host, const sluice_outcome_writer* failure) const override {
    if (is_refused(index, failure)) return nullptr;
    return create_remote_sink(options_, index, host, failure);
  }
  const sluice_source* create_source(std::uint32_t index, const sluice_host* host, const sluice_outcome_writer* failure) const override {
    if (is_refused(index, failure)) return nullptr;
    return create_remote_source(options_, index, host, failure);
  }

 private:
  // Of the interface's extensions the messages to the process have splits alone.
  bool is_refused(std::uint32_t index, const sluice_outcome_writer* failure) const {
    const plugin::ConnectorDescriptor& connector = description().connectors[index];
    const auto lacking = std::ranges::find_if(connector.required_extensions, [](const auto& id) { return id != SLUICE_EXTENSION_SPLITS; });
    if (lacking == connector.required_extensions.end()) return false;
    plugin::Outcome outcome;
    outcome.outcome_class = plugin::OutcomeClass::kInvalidConfig;
    outcome.code = plugin::error_info(plugin::Errc::kUnsupportedExtension).name;
    outcome.text =
        fmt::format("the connector {} needs the extension '{}', which is not available with process isolation", connector.id, *lacking);
    outcome.hint = "Set isolation = \"in_process\", or use another connector.";
    const sluice_outcome abi = abi_outcome(outcome);
    failure->fail(failure->host_data, &abi);
    return true;
  }

  RemoteOptions options_;
  FileDescriptor release_;  // an instance may still drain after a reload has chosen another release
};

}  // namespace

Result<std::shared_ptr<plugin::LoadedPlugin>> isolate(plugin::PluginCatalog& catalog, const std::string& plugin,
                                                      const IsolationOptions& options) {
  SLUICE_TRY(plugin::PlacedPlugin placed, catalog.place(plugin));
  RemoteOptions remote{.process = {.program = placed.host,
                                   .file = placed.copy,
                                   .call_timeout = options.call_timeout,
                                   .memory_bytes_max = options.memory_bytes_max},
                       .record_bytes_max = options.record_bytes_max,
                       .state_bytes_max = plugin::InstanceOptions{}.state_bytes_max};
  return std::make_shared<IsolatedPlugin>(std::move(placed.description), std::move(remote));
}

}  // namespace sluice::isolation
