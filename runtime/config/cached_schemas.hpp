// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "runtime/config/loader.hpp"

namespace sluice::config {

// Inspects each plugin once, because a Python plugin needs a process each time, which can time out. Failures are not cached.
[[nodiscard]] inline SchemaSource cached_schemas(SchemaSource schemas) {
  struct Cache {
    std::mutex mutex;
    std::map<std::pair<std::string, std::string>, std::vector<PluginConnector>> by_plugin;
  };
  return [schemas = std::move(schemas), cache = std::make_shared<Cache>()](const std::string& plugin,
                                                                           const std::string& pin) -> Result<std::vector<PluginConnector>> {
    std::unique_lock lock(cache->mutex);
    if (const auto known = cache->by_plugin.find({plugin, pin}); known != cache->by_plugin.end()) return known->second;
    lock.unlock();
    SLUICE_TRY(auto offered, schemas(plugin, pin));
    lock.lock();
    return cache->by_plugin[{plugin, pin}] = std::move(offered);
  };
}

}  // namespace sluice::config
