// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/contract/checked_plugin.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <sluice/abi/async_complete.h>

#include "runtime/plugin/contract/checked_tables.hpp"

namespace sluice::contract {
namespace {

class CheckedPlugin final : public plugin::LoadedPlugin {
 public:
  explicit CheckedPlugin(std::shared_ptr<plugin::LoadedPlugin> plugin) : LoadedPlugin(plugin->description()), plugin_(std::move(plugin)) {}

  const sluice_sink* create_sink(std::uint32_t index, const sluice_host* host, const sluice_outcome_writer* failure) const override {
    return create_checked_sink(*plugin_, index, host, failure);
  }
  const sluice_source* create_source(std::uint32_t index, const sluice_host* host, const sluice_outcome_writer* failure) const override {
    return create_checked_source(*plugin_, index, host, failure);
  }

 private:
  std::shared_ptr<plugin::LoadedPlugin> plugin_;
};

}  // namespace

std::shared_ptr<plugin::LoadedPlugin> hold_to_contract(std::shared_ptr<plugin::LoadedPlugin> plugin) {
  // What this extension lends outlives a call, and cannot be taken away here.
  for (const plugin::ConnectorDescriptor& connector : plugin->description().connectors) {
    if (std::ranges::any_of(connector.required_extensions, [](const auto& id) { return id == SLUICE_EXTENSION_ASYNC_COMPLETE; }))
      return plugin;
  }
  return std::make_shared<CheckedPlugin>(std::move(plugin));
}

}  // namespace sluice::contract
