// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/backup.hpp"

#include <sys/stat.h>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/backup/backup.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/loader.hpp"

namespace sluice::app {
namespace {

Result<std::string> resolved_directory(const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::path resolved = std::filesystem::absolute(path, error);
  if (!error) resolved = std::filesystem::weakly_canonical(resolved, error);
  if (error) return fail(errno_error(error.value(), fmt::format("cannot resolve '{}'", path.string())));
  return (resolved.has_filename() ? resolved : resolved.parent_path()).string();
}

Result<void> require_outside(const std::string& target, const std::string& source) {
  if (!(target + "/").starts_with(source + "/")) return {};
  return fail(Errc::kInvalidArgument, fmt::format("{} is inside {}; choose a directory outside it", target, source));
}

void print_backup_summary(const Console& console, std::string_view verb, const std::string& path, const backup::Summary& summary) {
  if (console.json()) {
    console.print_json(boost::json::object{{"path", path},
                                           {"cluster_id", to_hex(summary.cluster_id)},
                                           {"topics", summary.topics},
                                           {"partitions", summary.partitions},
                                           {"bytes", summary.bytes},
                                           {"online", summary.online}});
    return;
  }
  console.print(fmt::format("{} {} topic(s), {} partition(s), {} to {}\n", verb, summary.topics, summary.partitions,
                            format_bytes(summary.bytes), printable(path)));
}

}  // namespace

Result<ExitCode> create_backup(const Console& console, const BackupOptions& options) {
  SLUICE_TRY(const auto daemon, config::load_daemon_config(options.config, config::process_environment()));
  if (daemon.kafka) return fail(Errc::kInvalidArgument, "`sluice backup` cannot be used on the Kafka back end; the data is in Kafka");
  // One member's replicas lag by different amounts and are stamped by different clocks, so they have no common instant.
  if (daemon.cluster)
    return fail(Errc::kInvalidArgument, "`sluice backup` supports a single node only; this configuration is a cluster member's");
  SLUICE_TRY(const std::string data_dir, resolved_directory(daemon.data_dir));
  SLUICE_TRY(const std::string target, resolved_directory(options.directory));
  SLUICE_CHECK(require_outside(target, data_dir));
  ::umask(::umask(0) | S_IRWXO);  // a backup holds every record
  SLUICE_TRY(const backup::Summary summary, backup::create(storage::posix_storage(), system_clock(), data_dir, target));
  print_backup_summary(console, "backed up", target, summary);
  return ExitCode::kOk;
}

Result<ExitCode> restore_backup(const Console& console, const BackupOptions& options) {
  if (!options.in_place && options.directory.empty()) {
    console.warn("error: name the backup to restore, or use --in-place if data_dir already holds an older copy");
    return ExitCode::kUsage;
  }
  SLUICE_TRY(const auto daemon, config::load_daemon_config(options.config, config::process_environment()));
  if (daemon.cluster) return fail(Errc::kInvalidArgument, "`sluice restore` creates a single node; use a configuration without [cluster]");
  SLUICE_TRY(const std::string data_dir, resolved_directory(daemon.data_dir));
  U128 cluster_id;
  if (options.in_place) {
    SLUICE_TRY(cluster_id, backup::restore_in_place(storage::posix_storage(), system_random(), data_dir));
    if (console.json()) console.print_json(boost::json::object{{"path", data_dir}, {"cluster_id", to_hex(cluster_id)}});
  } else {
    SLUICE_TRY(const std::string source, resolved_directory(options.directory));
    SLUICE_CHECK(require_outside(data_dir, source));
    SLUICE_TRY(const backup::Summary summary, backup::restore(storage::posix_storage(), system_clock(), system_random(), source, data_dir));
    print_backup_summary(console, "restored", data_dir, summary);
    cluster_id = summary.cluster_id;
  }
  if (!console.json()) {
    console.print(
        fmt::format("The new cluster id is {}, so all dedup keys are new.\nStart the daemon. Connectors resume from the restored offsets "
                    "and may deliver some records again.\n",
                    to_hex(cluster_id)));
  }
  return ExitCode::kOk;
}

}  // namespace sluice::app
