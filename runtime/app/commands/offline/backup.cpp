// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/backup.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/backup/backup.hpp"
#include "core/backup/catalog_reader.hpp"
#include "core/node/cluster/reconfigure.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/app/daemon/backup_cut.hpp"
#include "runtime/app/daemon/runtime_dir.hpp"
#include "runtime/app/module.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/placement/cluster/options.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::milliseconds kMemberPollInterval{100};
constexpr std::chrono::seconds kCutTimeout{120};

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

void print_backup_summary(const Console& console, std::string_view verb, const std::string& path, const backup::Summary& summary,
                          std::string_view preposition = "to") {
  if (console.json()) {
    console.print_json(boost::json::object{{"path", path},
                                           {"cluster_id", to_hex(summary.cluster_id)},
                                           {"topics", summary.topics},
                                           {"partitions", summary.partitions},
                                           {"bytes", summary.bytes},
                                           {"online", summary.online}});
    return;
  }
  console.print(fmt::format("{} {} topic(s), {} partition(s), {} {} {}\n", verb, summary.topics, summary.partitions,
                            format_bytes(summary.bytes), preposition, printable(path)));
}

// The member is another process and announces no progress, so it is polled on a timer.
void await_member_poll() {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable().wait_for(lock, kMemberPollInterval, [] { return false; });
}

// Waits while the member is starting, electing, catching up or without a quorum.
Result<backup::ClusterCut> request_cut(const BackupOptions& options) {
  SLUICE_TRY(const Remote remote,
             Remote::find({.server = {}, .config = options.config, .ca_file = options.ca_file, .api_key_file = options.api_key_file}));
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(options.wait_seconds);
  while (true) {
    auto response = remote.get(kBackupCutRoute, kCutTimeout);
    if (response) return decode_backup_cut(*response);
    if (response.error().to_string().contains("http.no_such_route"))
      return fail(Errc::kInvalidArgument, "this member runs release 0.1, which cannot be backed up; back up an upgraded member");
    if (!response.error().is(http::Errc::kRemoteUnavailable)) return fail(std::move(response).error());
    if (std::chrono::steady_clock::now() >= deadline) {
      return fail(std::move(response).error().with(
          "backup", fmt::format("none was written after waiting {} s; raise --wait or back up another member", options.wait_seconds)));
    }
    await_member_poll();
  }
}

Result<ExitCode> verify_backup(const Console& console, const BackupOptions& options) {
  SLUICE_TRY(const std::string path, resolved_directory(options.directory));
  SLUICE_TRY(const backup::Summary summary, backup::verify(storage::posix_storage(), path));
  print_backup_summary(console, "verified", path, summary, "in");
  return ExitCode::kOk;
}

// Returns nothing for the configuration of a standalone node.
Result<std::optional<node::MemberSeat>> seat_to_restore(const config::DaemonConfig& daemon, bool in_place) {
  const auto cluster = placement::cluster::options_of(daemon);
  if (!cluster) return std::nullopt;
  if (in_place) {
    return fail(Errc::kInvalidArgument,
                "a cluster member cannot be restored in place. Rebuild one member with `sluice cluster replace`, "
                "or a whole cluster with `sluice cluster recover`");
  }
  SLUICE_CHECK(bus::validate(cluster->bus));
  return cluster->seat();
}

void warn_about_expiry(const Console& console, const std::string& data_dir) {
  const auto catalog = backup::read_catalog(storage::posix_storage(), data_dir);
  if (!catalog) return;
  const auto expires = [](const auto& item) {
    return item.second.options.retention.age && item.second.options.cleanup != metadata::Cleanup::kCompact;
  };
  const auto first = std::ranges::find_if(catalog->topics(), expires);
  if (first == catalog->topics().end()) return;
  console.warn(
      fmt::format("warning: {} topic(s), such as {}, have a retention age, which deletes expired records at the first start. "
                  "`sluice log dump --records` reads them from the backup",
                  std::ranges::count_if(catalog->topics(), expires), metadata::to_string(first->first)));
}

void warn_about_owner(const Console& console, const std::string& data_dir) {
  struct stat status{};
  if (::geteuid() != 0 || ::stat(data_dir.c_str(), &status) != 0 || status.st_uid == 0) return;
  console.warn(fmt::format("warning: the restored files belong to root. Run `chown -R {}:{} {}` before you start the daemon", status.st_uid,
                           status.st_gid, printable(data_dir)));
}

Result<void> make_first_member(const config::DaemonConfig& daemon, const std::string& data_dir, const node::MemberSeat& seat) {
  const std::string runtime_dir = daemon.runtime_dir.empty() ? default_runtime_dir() : daemon.runtime_dir.string();
  auto grown = node::grow_member(storage::posix_storage(), data_dir, runtime_dir, seat);
  if (grown) return {};
  return fail(std::move(grown).error().with("note", "the data is restored; fix the error, then run `sluice cluster grow`"));
}

Result<config::DaemonConfig> daemon_with_one_log(const BackupOptions& options) {
  SLUICE_TRY(auto daemon, config::load_daemon_config(options.config, config::process_environment()));
  if (config::runs_job_set(daemon))
    return fail(Errc::kInvalidArgument, "each job has its own data directory; name one job file with --config");
  return daemon;
}

}  // namespace

Result<ExitCode> create_backup(const Console& console, const BackupOptions& options) {
  if (options.verify) return verify_backup(console, options);
  SLUICE_TRY(const auto daemon, daemon_with_one_log(options));
  if (daemon.kafka) return fail(Errc::kInvalidArgument, "`sluice backup` cannot be used on the Kafka back end; the data is in Kafka");
  SLUICE_TRY(const std::string data_dir, resolved_directory(daemon.data_dir));
  SLUICE_TRY(const std::string target, resolved_directory(options.directory));
  SLUICE_CHECK(require_outside(target, data_dir));
  ::umask(::umask(0) | S_IRWXO);  // a backup holds every record
  const backup::Member member{[&options] { return request_cut(options); }, std::chrono::seconds(options.wait_seconds), await_member_poll};
  SLUICE_TRY(const backup::Summary summary, backup::create(storage::posix_storage(), system_clock(), data_dir, target, member));
  print_backup_summary(console, "backed up", target, summary);
  return ExitCode::kOk;
}

Result<ExitCode> restore_backup(const Console& console, const BackupOptions& options) {
  if (!options.in_place && options.directory.empty()) {
    console.warn("error: name the backup to restore, or use --in-place if data_dir already holds an older copy");
    return ExitCode::kUsage;
  }
  SLUICE_TRY(const auto daemon, daemon_with_one_log(options));
  SLUICE_TRY(const std::optional<node::MemberSeat> seat, seat_to_restore(daemon, options.in_place));
  SLUICE_TRY(const std::string data_dir, resolved_directory(daemon.data_dir));
  U128 cluster_id;
  std::string gap_note;
  if (options.in_place) {
    SLUICE_TRY(cluster_id, backup::restore_in_place(storage::posix_storage(), system_random(), data_dir));
    SLUICE_TRY(gap_note, finish_rollback(daemon));
    if (console.json()) console.print_json(boost::json::object{{"path", data_dir}, {"cluster_id", to_hex(cluster_id)}});
  } else {
    SLUICE_TRY(const std::string source, resolved_directory(options.directory));
    SLUICE_CHECK(require_outside(data_dir, source));
    SLUICE_TRY(const backup::Summary summary, backup::restore(storage::posix_storage(), system_clock(), system_random(), source, data_dir));
    warn_about_expiry(console, data_dir);
    warn_about_owner(console, data_dir);
    SLUICE_TRY(gap_note, finish_rollback(daemon));
    if (seat) SLUICE_CHECK(make_first_member(daemon, data_dir, *seat));
    print_backup_summary(console, "restored", data_dir, summary);
    cluster_id = summary.cluster_id;
  }
  if (!console.json()) {
    const std::string next = seat ? fmt::format(
                                        "Do not start this node yet, and do not run `sluice restore` on the others. On each other "
                                        "node, empty the data directory,\ncopy {} into it and run `sluice cluster grow`. "
                                        "Then start all nodes.\n",
                                        printable(data_dir))
                                  : "Start the daemon. ";
    console.print(
        fmt::format("The new cluster id is {}, so all dedup keys are new.\n{}{}Connectors resume from the restored offsets "
                    "and may deliver some records again.\n",
                    to_hex(cluster_id), gap_note, next));
  }
  return ExitCode::kOk;
}

}  // namespace sluice::app
