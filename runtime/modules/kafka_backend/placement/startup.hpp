// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <functional>

#include "core/storage/storage.hpp"
#include "runtime/config/daemon_config.hpp"
#include "runtime/modules/kafka_backend/store/backend.hpp"

namespace sluice::placement::kafka {

inline constexpr const char* kMigrationKey = "migration";  // in the meta table
inline constexpr const char* kMigrationRunning = "running";

[[nodiscard]] Result<storage::LockPtr> lock_data_dir(const std::filesystem::path& data_dir);
// Retries until Kafka can be used, and reports each failed attempt. Returns the cluster id.
[[nodiscard]] Result<U128> wait_for_kafka(store::kafka::Backend& backend, const std::filesystem::path& data_dir,
                                          const std::function<void(const Error&)>& on_failure);

}  // namespace sluice::placement::kafka
