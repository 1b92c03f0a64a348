// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/placement/startup.hpp"

#include <chrono>

#include <fmt/format.h>
#include <thread>

#include "core/base/random.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/app/daemon/backend_choice.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::placement::kafka {

Result<storage::LockPtr> lock_data_dir(const std::filesystem::path& data_dir) {
  SLUICE_CHECK(storage::posix_storage().make_directories(data_dir));
  return storage::posix_storage().lock(data_dir / "LOCK");
}

Result<U128> wait_for_kafka(store::kafka::Backend& backend, const std::filesystem::path& data_dir,
                            const std::function<void(const Error&)>& on_failure) {
  for (;;) {
    Result<U128> id = backend.connect(system_random().next_u128());
    if (id && backend.internal().meta().get(kMigrationKey).value == kMigrationRunning) {
      id = fail(store::kafka::Errc::kUnavailable, "waiting for `sluice migrate` to finish; run it again if it was interrupted");
    }
    if (const auto migrated = files::read(data_dir / app::kMigratedFile); id && migrated && !migrated->starts_with(to_hex(*id))) {
      return fail(store::kafka::Errc::kSetup, fmt::format("{} was migrated to other brokers or another `backend.name`", data_dir.string()));
    }
    if (id || (id.error().kind() != ErrorKind::kRetry && id.error().kind() != ErrorKind::kNotFound)) return id;
    logging::Logger().warn("{}", id.error().to_string());
    on_failure(id.error());
    std::this_thread::sleep_for(std::chrono::seconds(1));  // style-allow: during startup, a signal ends the process
  }
}

}  // namespace sluice::placement::kafka
