// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <set>
#include <string_view>
#include <system_error>
#include <vector>

#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/storage/file_lock.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/server.hpp"
#include "runtime/app/commands/offline/doctor_findings.hpp"
#include "runtime/app/commands/offline/offline.hpp"
#include "runtime/app/commands/offline/sync_probe.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/app/module.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/host_port.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/jobs/stand_alone.hpp"
#include "runtime/config/keys/kafka_api_schema.hpp"

namespace sluice::app {

namespace json = boost::json;
namespace fs = std::filesystem;

namespace {

constexpr std::uint64_t kFilesWanted = 4096;
constexpr std::uint64_t kSpaceWanted = 1ULL << 30;
constexpr std::chrono::milliseconds kSlowSync{20};

std::string_view to_string(Verdict verdict) {
  return verdict == Verdict::kOk ? "ok" : verdict == Verdict::kWarning ? "warning" : "FAILED";
}

void check_limits(Findings& out) {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    const bool enough = limit.rlim_max >= kFilesWanted;
    out.push_back({"open files", enough ? Verdict::kOk : Verdict::kWarning,
                   fmt::format("soft {}, hard {}{}", limit.rlim_cur, limit.rlim_max,
                               enough ? "; the daemon raises the soft limit to the hard one"
                                      : fmt::format("; raise the hard limit to {} or more", kFilesWanted))});
  }
  if (getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
    out.push_back({"file size", Verdict::kWarning, fmt::format("files are limited to {}; remove the limit", format_bytes(limit.rlim_cur))});
  }
  const long cores = sysconf(_SC_NPROCESSORS_ONLN);
  const auto memory = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  out.push_back({"machine", Verdict::kOk, fmt::format("{} core(s), {} of memory", cores, format_bytes(memory))});
}

// The directory itself, or the nearest one above it that exists: where the daemon would make it.
fs::path existing_ancestor(fs::path path) {
  std::error_code ignored;
  while (!fs::exists(path, ignored) && path.has_relative_path()) path = path.parent_path();
  return path;
}

// Answers whether the directory can be written to.
bool check_permissions(Findings& out, const fs::path& data_dir, const fs::path& place) {
  struct stat info{};
  if (stat(place.c_str(), &info) != 0 || !S_ISDIR(info.st_mode)) {
    out.push_back({"data_dir", Verdict::kFailed, fmt::format("{} is not a directory", place.string())});
    return false;
  }
  if (access(place.c_str(), R_OK | W_OK | X_OK) != 0) {
    if (errno == EROFS) {
      out.push_back({"data_dir", Verdict::kFailed, place.string() + " is on a read-only file system",
                     "Under systemd, add it to ReadWritePaths= in the unit."});
      return false;
    }
    out.push_back(
        {"data_dir", Verdict::kFailed,
         fmt::format("user {} may not write to {} (owner {}, mode {:o})", geteuid(), place.string(), info.st_uid, info.st_mode & 07777U)});
    return false;
  }
  const bool open_to_all = place == data_dir && (info.st_mode & S_IWOTH) != 0;
  out.push_back({"data_dir", open_to_all ? Verdict::kWarning : Verdict::kOk,
                 fmt::format("{} {}, mode {:o}{}", data_dir.string(), place == data_dir ? "is writable" : "will be created",
                             info.st_mode & 07777U, open_to_all ? "; it is world-writable: run chmod o-w" : "")});
  return true;
}

void check_space(Findings& out, const fs::path& place) {
  struct statvfs info{};
  if (statvfs(place.c_str(), &info) != 0) {
    out.push_back({"space", Verdict::kFailed, errno_error(errno, "statvfs " + place.string()).message()});
    return;
  }
  const std::uint64_t free = static_cast<std::uint64_t>(info.f_bavail) * info.f_frsize;
  const std::uint64_t total = static_cast<std::uint64_t>(info.f_blocks) * info.f_frsize;
  const bool tight = free < kSpaceWanted || free < total / 20;
  out.push_back({"space", tight ? Verdict::kWarning : Verdict::kOk,
                 fmt::format("{} free of {}{}", format_bytes(free), format_bytes(total),
                             tight ? "; writes are rejected below 64 MiB of free space (1/16 of a smaller file system)" : "")});
}

void check_sync(Findings& out, const fs::path& place) {
  const auto measured = measure_sync(place);
  if (!measured) {
    out.push_back({"sync latency", Verdict::kFailed, error_line(measured.error())});
    return;
  }
  const auto ms = [](std::chrono::nanoseconds span) { return static_cast<double>(span.count()) / 1e6; };
  const bool slow = measured->p50 > kSlowSync;
  out.push_back({"sync latency", slow ? Verdict::kWarning : Verdict::kOk,
                 fmt::format("fdatasync of 4 KiB: p50 {:.2f} ms, p99 {:.2f} ms, max {:.2f} ms over {} writes{}", ms(measured->p50),
                             ms(measured->p99), ms(measured->max), measured->writes, slow ? "; this delays every acknowledgement" : "")});
}

// The process that holds the data directory, if one does.
bool check_lock(Findings& out, const fs::path& data_dir) {
  std::error_code ignored;
  if (!fs::exists(data_dir / "LOCK", ignored)) return false;
  const auto lock = storage::FileLock::acquire((data_dir / "LOCK").string());
  const bool held = !lock && lock.error().code() == "storage.locked";
  out.push_back({"lock", lock || held ? Verdict::kOk : Verdict::kFailed, lock ? "free" : lock.error().message()});
  return held;
}

bool daemon_serves_kafka_on(const config::DaemonConfig& daemon, std::string_view port) {
  const auto remote = Remote::find({.server = {}, .config = daemon.file});
  if (!remote) return false;
  const auto nodes = remote->get("/api/v1/nodes");
  if (!nodes) return false;
  for (const json::value& node : array_field(*nodes, "nodes")) {
    if (daemon.cluster && text_field(node, "name") != daemon.cluster->node) continue;
    for (const json::value& listener : array_field(node, "kafka_listeners")) {
      if (text_field(listener, "address").ends_with(fmt::format(":{}", port))) return true;
    }
  }
  return false;
}

// Another process listens at `http.address`.
Finding taken_api_port(const config::DaemonConfig& daemon, bool running, const Error& error) {
  const std::string port = running ? files::read(daemon.data_dir / "http.port").value_or("") : "";
  const std::string taken = daemon.http.address + " is in use";
  if (!port.empty())
    return {"port", Verdict::kOk, fmt::format("{}; the running daemon listens on port {}", taken, port.substr(0, port.find('\n')))};
  if (config::accepts_any_port(daemon)) return {"port", Verdict::kOk, taken + ", so the job will take a free port"};
  return {"port", Verdict::kFailed, error_line(error) + " A run with --until-drained takes a free port by itself."};
}

void check_port(Findings& out, const config::DaemonConfig& daemon, bool running) {
  // A named Kafka listener has no port file.
  const auto is_ours = [&](const std::string& address, const char* port_file) {
    const std::string port = fmt::to_string(*split_host_port(address)->port);
    return port_file != nullptr ? files::read(daemon.data_dir / port_file).value_or("") == port + "\n"
                                : daemon_serves_kafka_on(daemon, port);
  };
  const auto check_one = [&](const std::string& name, const std::string& address, const char* port_file) {
    const auto free = http::check_port_is_free(address);
    if (free) return out.push_back({name, Verdict::kOk, fmt::format("{} is free", address)});
    if (running && free.error().is(http::Errc::kAddressInUse) && is_ours(address, port_file))
      return out.push_back({name, Verdict::kOk, fmt::format("{} is in use by the running daemon", address)});
    const bool is_api_taken = name == "port" && free.error().is(http::Errc::kAddressInUse);
    out.push_back(is_api_taken ? taken_api_port(daemon, running, free.error()) : Finding{name, Verdict::kFailed, error_line(free.error())});
  };
  if (daemon.http.tcp) check_one("port", daemon.http.address, "http.port");
  if (!daemon.http.metrics_address.empty()) check_one("metrics port", daemon.http.metrics_address, "metrics.port");
  if (!daemon.kafka_api) return;
  for (const config::KafkaListenerConfig& listener : daemon.kafka_api->listeners) {
    const bool is_named = !listener.name.empty();
    check_one(is_named ? "Kafka port " + listener.name : "Kafka port", listener.address, is_named ? nullptr : "kafka.port");
  }
}

void examine_certificate(Findings& out, const config::DaemonConfig& daemon) {
  if (!config::serves_tls(daemon)) return;
  const auto certificate = http::Certificate::load(daemon.http.tls->cert_file, daemon.http.tls->key_file);
  if (!certificate) return out.push_back({"certificate", Verdict::kFailed, error_line(certificate.error())});
  const bool expired = certificate->expired();
  out.push_back(
      {"certificate", expired ? Verdict::kFailed : Verdict::kOk, (expired ? "expired at " : "expires at ") + certificate->expiry()});
  for (std::string& warning : certificate_warnings(daemon, *certificate))
    out.push_back({"certificate", Verdict::kWarning, std::move(warning)});
}

void check_plugins(Findings& out, plugin::PluginCatalog& plugins) {
  std::vector<std::string> usable;
  for (const auto& [file, outcome] : plugins.list()) {
    if (outcome) {
      usable.push_back(outcome->id);
    } else if (outcome.error().is(plugin::Errc::kNoInterpreter)) {
      // Python is optional. A connector that uses this plugin gets a failure of its own.
      out.push_back({"plugin", Verdict::kOk, fmt::format("{} is unavailable without Python", file.stem().string())});
    } else {
      out.push_back({"plugin", Verdict::kFailed, fmt::format("{}: {}", file.string(), error_line(outcome.error()))});
    }
  }
  out.push_back({"plugins", usable.empty() ? Verdict::kWarning : Verdict::kOk,
                 usable.empty() ? "none found; add their directory to [plugins] path"
                                : fmt::format("{}: {}", usable.size(), fmt::join(usable, ", "))});
}

void print_findings(const Console& console, const Findings& findings) {
  if (!console.json()) {
    Table table({"CHECK", "RESULT", "DETAIL"});
    for (const Finding& finding : findings) table.add({finding.check, std::string(to_string(finding.verdict)), finding.detail});
    console.print(table.text());
    for (const Finding& finding : findings) {
      if (!finding.hint.empty()) console.print(fmt::format("\n{}: what to do: {}\n", printable(finding.check), printable(finding.hint)));
    }
    return;
  }
  json::array rows;
  for (const Finding& finding : findings) {
    json::object row;
    row["check"] = finding.check;
    row["result"] = finding.verdict == Verdict::kOk ? "ok" : finding.verdict == Verdict::kWarning ? "warning" : "failed";
    row["detail"] = finding.detail;
    row["hint"] = finding.hint;
    rows.push_back(std::move(row));
  }
  json::object out;
  out["checks"] = std::move(rows);
  console.print_json(out);
}

void check_job_directories(Findings& out, const config::DaemonConfig& daemon, const std::shared_ptr<plugin::PluginCatalog>& plugins) {
  const config::ConnectorSet set = config::load_connectors(daemon, config::process_environment(), schemas_of(plugins));
  std::set<fs::path> directories;
  for (const config::ConnectorConfig& connector : set.connectors) directories.emplace(connector.loaded.job_data_dir);
  for (const fs::path& directory : directories) {
    const fs::path place = existing_ancestor(directory);
    if (check_permissions(out, directory, place)) check_space(out, place);
  }
}

}  // namespace

std::string error_line(const Error& error) {
  return fmt::format("{} {}", error.to_string(), error.explanation());
}

Result<ExitCode> doctor(const Console& console, const fs::path& config) {
  Findings findings;
  check_limits(findings);
  const auto daemon = config::load_daemon_config(config, config::process_environment());
  if (!daemon) {
    findings.push_back({"configuration", Verdict::kFailed, daemon.error().message()});
  } else {
    findings.push_back({"configuration", Verdict::kOk, daemon->file.string()});
    const fs::path place = existing_ancestor(daemon->data_dir);
    if (check_permissions(findings, daemon->data_dir, place)) {
      check_space(findings, place);
      check_sync(findings, place);
    }
    check_clock(findings, daemon->data_dir);
    const bool running = check_lock(findings, daemon->data_dir);
    check_port(findings, *daemon, running);
    examine_certificate(findings, *daemon);
    const auto plugins = make_plugin_catalog(*daemon, {});
    if (config::runs_job_set(*daemon)) check_job_directories(findings, *daemon, plugins);
    check_plugins(findings, *plugins);
    check_secrets(findings, *daemon, plugins);
    check_connectors(findings, *daemon, plugins, running);
  }
  print_findings(console, findings);
  const bool failed = std::ranges::any_of(findings, [](const Finding& finding) { return finding.verdict == Verdict::kFailed; });
  return failed ? ExitCode::kFailure : ExitCode::kOk;
}

}  // namespace sluice::app
