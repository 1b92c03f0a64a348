// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/daemon.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <fmt/format.h>

#include <csignal>
#include "core/node/cluster/cluster.hpp"
#include "core/node/node.hpp"
#include "runtime/api/http/access/whoami.hpp"
#include "runtime/api/http/api.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/openapi/openapi.hpp"
#include "runtime/api/http/server.hpp"
#include "runtime/api/http/starting.hpp"
#include "runtime/app/commands/offline/check_connector.hpp"
#include "runtime/app/daemon/backend.hpp"
#include "runtime/app/daemon/credential_reloader.hpp"
#include "runtime/app/daemon/departure.hpp"
#include "runtime/app/daemon/drain_watch.hpp"
#include "runtime/app/daemon/foreign_listener.hpp"
#include "runtime/app/daemon/group_needs.hpp"
#include "runtime/app/daemon/heap_trimmer.hpp"
#include "runtime/app/daemon/job_observer.hpp"
#include "runtime/app/daemon/job_set_backend.hpp"
#include "runtime/app/daemon/notify_socket.hpp"
#include "runtime/app/daemon/peer_space.hpp"
#include "runtime/app/daemon/published_files.hpp"
#include "runtime/app/daemon/reloader.hpp"
#include "runtime/app/daemon/retirement/retirement_routes.hpp"
#include "runtime/app/daemon/services.hpp"
#include "runtime/app/daemon/watchdog.hpp"
#include "runtime/app/ends/mismatch_watch.hpp"
#include "runtime/app/module.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/app/version.hpp"
#include "runtime/base/log_access.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/config/encryption/key_file.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/jobs/stand_alone.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/definitions/provider.hpp"
#include "runtime/definitions/reencryption.hpp"
#include "runtime/pipeline/disk/disk_budget.hpp"
#include "runtime/pipeline/supervisor/crash_journal.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::app {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t kUnixPathMax = 107;
// Of the shutdown deadline: connectors get this share, the log and the rest what is left.
constexpr double kConnectorShare = 0.9;
constexpr int kOneOffPluginAttempts = 3;

const logging::Logger& daemon_log() {
  static const logging::Logger log;
  return log;
}

void raise_file_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  if (setrlimit(RLIMIT_NOFILE, &limit) != 0) daemon_log().warn("cannot raise the limit of open files to {}", limit.rlim_max);
}

http::StartProgress seen(const node::RecoveryProgress& progress) {
  const std::uint64_t bytes = progress.bytes;
  return {.partitions = progress.partitions,
          .partitions_opened = progress.partitions_opened,
          .bytes = bytes,
          .bytes_checked = std::min<std::uint64_t>(progress.bytes_judged, bytes)};
}

// Everything that runs, in the order of its making; it goes in the opposite order.
class Daemon {
 public:
  Daemon(config::DaemonConfig config, RunOptions options, NotifySocket notify_socket, Departure& departure)
      : config_(std::move(config)), options_(std::move(options)), notify_socket_(std::move(notify_socket)), departure_(departure) {}

  Result<void> start() {
    SLUICE_CHECK(make_backend());
    departure_.watch_start([this] {
      published_.remove();
      if (options_.until_drained) leave(ExitCode::kFailure, false);  // the job is incomplete
    });
    const auto opened = backend_->open();
    departure_.end_watch();
    if (!opened) return fail(opened.error());
    store_ = opened->store;
    mismatches_.emplace(config_, *store_, end_reader_, options_.until_drained);
    if (opened->log) make_disk_budget(opened->log->node);
    auto crashes = pipeline::CrashJournal::open(config_.data_dir, system_clock());
    if (!crashes) daemon_log().warn("crash-loop quarantine is disabled: {}", crashes.error().to_string());
    plugins_ = options_.plugins ? options_.plugins : make_plugin_catalog(config_, config_.data_dir / "plugins");
    const auto connector_deadline = std::chrono::duration_cast<std::chrono::milliseconds>(config_.shutdown_deadline * kConnectorShare);
    supervisor_ =
        std::make_unique<pipeline::Supervisor>(pipeline::Supervisor::Options{.store = store_.get(),
                                                                             .plugins = plugins_.get(),
                                                                             .cluster_id = opened->cluster_id,
                                                                             .shutdown_deadline = connector_deadline,
                                                                             .crashes = crashes ? *crashes : nullptr,
                                                                             .check_plugins = options_.check_plugins,
                                                                             .amend_status = std::bind_front(&Daemon::amend, this),
                                                                             .peer_sinks = [this] { return placer_->peer_sinks(); },
                                                                             .is_one_off = options_.until_drained,
                                                                             .sources_wait = options_.observer != nullptr,
                                                                             .input_has_ended = &input_has_ended_,
                                                                             .secret_keys = config_.secret_keys,
                                                                             .serves_kafka = config_.kafka_api.has_value(),
                                                                             .log_of = connector_logs(),
                                                                             .disk_budget = disk_budget_.get()});
    services_.create({.config = config_,
                      .store = *store_,
                      .log = opened->log,
                      .cluster_id = opened->cluster_id,
                      .supervisor = *supervisor_,
                      .services = services_,
                      .is_one_off = options_.until_drained});
    placer_ = backend_->make_placer(*supervisor_);
    if (options_.until_drained || options_.observer != nullptr)
      drain_watch_.emplace(*supervisor_, *store_, services_, *mismatches_, options_, input_has_ended_);
    if (options_.observer != nullptr) SLUICE_CHECK(options_.observer->start(*supervisor_, *store_));
    make_connector_inputs();
    api_.reset(new http::Api{.store = *store_,
                             .supervisor = *supervisor_,
                             .plugins = *plugins_,
                             .definition_service = *definitions_,
                             .provider = provider_.get(),
                             .version = std::string(version()),
                             .clock = system_clock(),
                             .random = system_random(),
                             .reload = [this](bool dry_run) { return reload(dry_run); },
                             .restart = [this](const std::string& key) { return restart(key); },
                             .on_purged = [this] { reloader_->prepare_load(); },
                             .certificate_expiry = [this] { return credentials_ ? credentials_->certificate_expiry() : std::nullopt; }});
    http::Router router = http::make_router(*api_, config_.http.allowed_hosts);
    add_retirement_routes(router, *api_, *removed_jobs_, *reloader_);
    backend_->add_routes(router);
    services_.add_routes(*api_, router);
    forwarder_ = placer_->forward_api(router, *store_);
    SLUICE_CHECK(
        services_.start(*api_, router, *placer_, [this](const char* file, std::uint16_t port) { return publish_port(file, port); }));
    if (options_.observer != nullptr) options_.observer->connect(router);
    http::add_whoami_route(router);
    http::add_openapi_route(router, std::string(version()));
    if (disk_budget_ && config_.kafka_api) group_needs_.connect(router);
    server_->replace_routes(std::move(router));
    if (!options_.pid_file.empty()) SLUICE_CHECK(published_.publish(options_.pid_file, getpid()));
    // A plugin that hangs while it is inspected must not keep the daemon from hearing that it is to stop.
    starter_ = std::thread([this] {
      pthread_setname_np(pthread_self(), "sluice-starter");
      start_connectors();
    });
    return {};
  }

  // Drains within the deadline; answers who was abandoned.
  pipeline::StopReport drain(std::chrono::steady_clock::time_point deadline) {
    pipeline::StopReport report;
    leaving_ = true;
    if (api_) api_->stopping = true;
    tell_service("STOPPING=1");
    // First, so that a load of the connector files that is in progress starts nothing.
    departure_.set_step("drain");
    services_.request_stop();
    if (mismatches_) mismatches_->request_stop();
    if (disk_budget_) disk_budget_->request_stop();
    if (removed_jobs_) removed_jobs_->request_stop();
    if (drain_watch_) drain_watch_->stop();
    if (options_.observer != nullptr) options_.observer->before_stop();
    if (placer_) placer_->request_stop();
    if (supervisor_) report = supervisor_->stop();
    if (options_.observer != nullptr) options_.observer->after_stop();
    if (placer_) placer_->leave();
    departure_.set_step("start of the connectors");
    if (starter_.joinable()) starter_.join();
    watchdog_.reset();
    reencryption_.request_stop();
    departure_.set_step("reload");
    if (provider_) provider_->stop();
    if (reloader_) reloader_->stop();
    departure_.set_step("services of the modules");
    group_needs_.disconnect();
    services_.stop();
    departure_.set_step("http");
    if (server_) server_->stop();  // its handlers use credentials_, whose thread uses server_
    credentials_.reset();
    server_.reset();
    forwarder_.reset();
    departure_.set_step("log");
    services_.release_log();
    if (backend_) {
      const auto left = std::max<std::chrono::nanoseconds>(deadline - std::chrono::steady_clock::now(), std::chrono::milliseconds(100));
      if (const auto closed = backend_->close(left); !closed) {
        daemon_log().error("closing the log: {}", closed.error().to_string());
        closed_cleanly_ = false;
      }
    }
    published_.remove();
    return report;
  }

  // Only if nothing was abandoned and the log is closed: an abandoned call may still come back and touch what it was given, and a log
  // that did not close in time would be waited for here.
  void destroy() {
    reencryption_ = {};
    provider_.reset();
    definitions_.reset();
    reloader_.reset();
    removed_jobs_.reset();
    upgrades_.reset();
    if (disk_budget_) disk_budget_->join();
    if (placer_) placer_->join();  // its thread reads placer_ through the supervisor
    placer_.reset();
    supervisor_.reset();
    services_.destroy();
    mismatches_.reset();
    plugins_.reset();
    api_.reset();
    store_.reset();
    backend_.reset();
  }

  void request_reload() {
    daemon_log().info("SIGHUP: reloading the connector files");
    credentials_->request();
    reloader_->request();
  }

  [[nodiscard]] bool stopped_early() const { return replaced_ || (drain_watch_ && !drain_watch_->succeeded()); }
  // Whether the daemon raised SIGTERM itself.
  [[nodiscard]] bool stops_itself() const { return replaced_ || (drain_watch_ && drain_watch_->ended()); }
  // The observer may take longer than the shutdown deadline.
  [[nodiscard]] ExitCode report_end(ExitCode code) const {
    if (options_.observer == nullptr) return code;
    departure_.release_signals();
    return options_.observer->finish(code);
  }
  [[nodiscard]] bool closed_cleanly() const { return closed_cleanly_; }
  [[nodiscard]] std::optional<Error> fatal() const { return backend_ ? backend_->fatal() : std::nullopt; }

 private:
  void amend(pipeline::ConnectorStatus& status) const {
    if (placer_) placer_->amend(status);
    services_.amend(status);
    mismatches_->amend(status);
  }

  // A one-off job has the disk to itself, and must end when that is full.
  void make_disk_budget(node::Node& node) {
    if (options_.until_drained || options_.observer != nullptr) return;
    disk_budget_ = std::make_unique<pipeline::DiskBudget>(
        pipeline::DiskBudget::Options{.store = *store_,
                                      .data_dir = config_.data_dir,
                                      .running_key = [this](const auto& connector) { return upgrades_->running_key(connector); },
                                      .peer_sinks = [this] { return placer_->peer_sinks(); },
                                      .peer_free_bytes = [&node] { return free_bytes_of_peers(node.cluster()); },
                                      .read_groups = [this] { return group_needs_.read(); }});
  }

  Result<void> make_backend() {
    SLUICE_TRY(backend_, choose_backend(config_, options_, backend_hooks()));
    if (!config::runs_job_set(config_)) return {};
    auto joined = std::make_unique<JobSetBackend>(config_, std::move(backend_), backend_hooks().on_fatal);
    job_set_ = joined.get();
    backend_ = std::move(joined);
    return {};
  }

  [[nodiscard]] std::function<pipeline::ConnectorLog(const std::string&)> connector_logs() const {
    if (job_set_ == nullptr) return {};
    return std::bind_front(&JobSetBackend::log_of, job_set_);
  }

  BackendHooks backend_hooks() {
    const auto show = [this](const Error& why) {
      http::Router router = starting_router();
      router.refuse_others(why);
      server_->replace_routes(std::move(router));
    };
    const auto stop = [this] {
      replaced_ = true;
      kill(getpid(), SIGTERM);
    };
    return {.progress = progress_,
            .on_locked = [this] { return start_http(); },
            .on_waiting = show,
            .on_fatal = [this](Error error) { departure_.fatal(std::move(error)); },
            .on_replaced = stop};
  }

  [[nodiscard]] http::Router starting_router() const {
    http::Router router =
        http::make_starting_router(std::string(version()), [progress = progress_] { return seen(*progress); }, config_.http.allowed_hosts);
    http::add_whoami_route(router);
    return router;
  }

  [[nodiscard]] std::string http_host() const { return config_.http.address.substr(0, config_.http.address.rfind(':')); }

  Result<std::unique_ptr<http::Server>> start_server(const fs::path& socket, const http::Credentials& credentials) const {
    http::Server::Options options{.address = config_.http.tcp ? config_.http.address : "",
                                  .socket = socket,
                                  .audit = http::write_audit_line,
                                  .metrics_address = config_.http.metrics_address,
                                  .credentials = credentials,
                                  .audit_records = config_.http.audit_records,
                                  .anonymous_role = anonymous_role_of(config_, "http")};
    auto server = http::Server::start(options, starting_router());
    const bool may_move = config_.http.tcp && (options_.until_drained || config::accepts_any_port(config_));
    if (server || !may_move || !server.error().is(http::Errc::kAddressInUse)) return server;
    options.address = http_host() + ":0";
    server = http::Server::start(std::move(options), starting_router());
    if (server) daemon_log().info("{} is in use, so this job listens on port {}", config_.http.address, (*server)->port());
    return server;
  }

  // Before the log is open, so that `/ready` says how far it is.
  Result<void> start_http() {
    fs::path socket = config_.http.socket;
    if (socket.string().size() > kUnixPathMax && socket == config_.data_dir / "sluice.sock") {
      daemon_log().warn("no Unix socket: {} is longer than the {} bytes that the system allows; set [http] socket", socket.string(),
                        kUnixPathMax);
      socket.clear();
    }
    SLUICE_TRY(const auto credentials, credentials_.emplace(config_).load());
    services_.set_credentials(credentials);
    SLUICE_TRY(server_, start_server(socket, credentials));
    credentials_->start([this](http::Credentials next) {
      services_.set_credentials(next);
      server_->replace_credentials(std::move(next));
    });
    return publish_listeners(socket);
  }

  Result<void> publish_port(const char* name, std::uint16_t port) {
    std::error_code ignored;
    fs::remove(config_.data_dir / name, ignored);  // left by a crash
    auto written = port == 0 ? Result<void>() : published_.publish(config_.data_dir / name, port);
    if (written || !written.error().is(Errc::kNoSpace)) return written;
    daemon_log().warn("the disk is full, so this run has no file {}: {}", name, written.error().to_string());
    return {};
  }

  Result<void> publish_listeners(const fs::path& socket) {
    if (!socket.empty()) published_.note(socket);
    std::error_code ignored;
    fs::remove(config_.data_dir / config::kJobSetFile, ignored);  // left by a crash
    for (const Module& each : modules()) {
      if (each.port_file != nullptr) SLUICE_CHECK(publish_port(each.port_file, 0));
    }
    SLUICE_CHECK(publish_port("metrics.port", server_->metrics_port()));
    SLUICE_CHECK(publish_port("http.port", server_->port()));
    std::vector<std::string> listeners;
    if (config_.http.tcp) listeners.push_back(fmt::format("port {}{}", server_->port(), config_.http.tls ? " (TLS)" : ""));
    if (!socket.empty()) listeners.push_back(socket.string());
    daemon_log().info("sluice {} is listening on {}", version(), fmt::join(listeners, " and "));
    if (config_.http.tcp) {
      daemon_log().info("the console is at {}://{}:{}/", config_.http.tls ? "https" : "http", http_host(), server_->port());
    }
    if (config::runs_one_job_file(config_)) daemon_log().info("commands reach this job with --config {}", options_.config.string());
    if (server_->metrics_port() != 0) daemon_log().info("serving health and metrics on port {}", server_->metrics_port());
    return {};
  }

  // Credentials go first: revoking a key must not wait for a connector to drain.
  pipeline::ReloadReport reload(bool dry_run) {
    const CredentialReloader::Report access = credentials_->reload(dry_run);
    pipeline::ReloadReport report = reloader_->reload(dry_run);
    report.warnings.insert(report.warnings.end(), access.warnings.begin(), access.warnings.end());
    std::ranges::move(removed_jobs_->warnings(report.changes), std::back_inserter(report.warnings));
    if (!access.error.empty()) report.changes.push_back({"[http]", pipeline::Change::Action::kRejected, access.error});
    return report;
  }

  Result<void> restart(const std::string& key) {
    SLUICE_TRY(const bool replaced, reloader_->refresh_plugin(key));
    return replaced ? Result<void>() : supervisor_->restart(key);
  }

  // A one-off job ends when a connector is rejected, so it cannot wait for the reloader to retry a slow plugin.
  config::SchemaSource plugin_schemas() {
    return [this, schemas = end_reader_.recording(schemas_of(plugins_))](const std::string& plugin, const std::string& pin) {
      for (int attempt = 1;; ++attempt) {
        auto offered = schemas(plugin, pin);
        const bool may_retry = options_.until_drained && attempt < kOneOffPluginAttempts && !leaving_;
        if (offered || !may_retry || !offered.error().is(plugin::Errc::kProbeTimeout)) return offered;
        daemon_log().warn("trying again: {}", offered.error().message());
      }
    };
  }

  std::vector<config::Finding> check_definition(const config::ConnectorConfig& connector) {
    std::vector<config::Finding> findings = check_connector(connector, *plugins_);
    if (findings.empty()) findings = upgrades_->check_stored_state(connector);
    for (std::string& warning : reloader_->ignored_topic_options(connector))
      findings.push_back({.severity = config::Severity::kWarning, .origin = connector.origin, .message = std::move(warning)});
    return findings;
  }

  // Connectors come from files, the API and the provider.
  void make_connector_inputs() {
    upgrades_.emplace(config_, plugins_, *store_, *supervisor_);
    removed_jobs_.emplace(RemovedJobs::Options{.daemon = config_,
                                               .store = *store_,
                                               .plugins = plugins_,
                                               .job_set = job_set_,
                                               .has_peers = placer_->has_peers(),
                                               .loaded = [this] { return reloader_->loaded(); },
                                               .supervisor = *supervisor_,
                                               .read_groups = [this] { return group_needs_.read(); }});
    const auto open_logs = [this](config::ConnectorSet& set) {
      if (job_set_ != nullptr) job_set_->open_jobs(set);
    };
    reloader_ = std::make_unique<Reloader>(
        config_, Reloader::Options{.schemas = plugin_schemas(),
                                   .upgrades = *upgrades_,
                                   .store = store_->definitions,
                                   .topics = store_->topics,
                                   .shared_store = placer_->has_peers(),
                                   .apply = [this](const pipeline::DesiredState& desired, bool dry_run) { return apply(desired, dry_run); },
                                   .open_logs = open_logs,
                                   .before_load = [this] { removed_jobs_->note_purged_jobs(); },
                                   .supervisor = *supervisor_,
                                   .placer = *placer_});
    definitions_ = std::make_unique<definitions::Service>(
        definitions::Service::Options{.store = store_->definitions,
                                      .loader = *reloader_,
                                      .schemas = schemas_of(plugins_),
                                      .check = [this](const config::ConnectorConfig& connector) { return check_definition(connector); },
                                      .node_with_file = [this](const std::string& key) { return placer_->node_with_file(key); }});
    if (config_.definitions.provider && !options_.until_drained)
      provider_ = std::make_unique<definitions::Provider>(*config_.definitions.provider, *definitions_);
  }

  std::vector<pipeline::Change> apply(pipeline::DesiredState desired, bool dry_run) {
    if (options_.until_drained) {
      if (!dry_run && !drain_watch_->prepare(desired)) return {};
      // The run would otherwise wait minutes for the last flush of a sink that writes objects.
      for (auto& connector : desired.connectors) connector.config.batching.flush_interval_is_default = false;
    }
    if (!dry_run && placer_->has_peers()) upgrades_->retain_libraries(desired);
    if (disk_budget_ && !dry_run) disk_budget_->watch(desired);
    auto changes = placer_->apply(desired, dry_run);
    if (!dry_run) services_.watch(desired);
    if (!dry_run && !leaving_) removed_jobs_->watch(desired);
    if (!dry_run) mismatches_->watch(desired);
    if (drain_watch_ && !dry_run) drain_watch_->watch(desired);
    if (job_set_ != nullptr && !dry_run && !leaving_) job_set_->close_removed_jobs(desired, changes);
    return changes;
  }

  void apply_key_file() {
    if (config_.secrets_key_file.empty()) return;
    if (const auto exposure = config::key_file_exposure(config_)) daemon_log().warn("{}", *exposure);
    if (placer_->has_peers()) {
      reencryption_ = definitions::start_reencryption(*store_, config_.secret_keys, *supervisor_);
    } else if (const auto applied = definitions::reencrypt_store(*store_, config_.secret_keys); !applied) {
      daemon_log().warn("cannot apply `secrets.key_file` to all stored data; the next start tries again: {}", applied.error().to_string());
    }
  }

  void start_connectors() {
    apply_key_file();
    reloader_->reload(/*dry_run=*/false);
    if (leaving_) return;
    api_->started = true;
    if (provider_) provider_->start();
    daemon_log().info("ready");
    tell_service("READY=1");
    if (const auto interval = notify_socket_.watchdog_interval()) {
      watchdog_.emplace(*interval, Heartbeat([this](Heartbeat::Answer answer) { backend_->beat(std::move(answer)); }),
                        [this] { tell_service("WATCHDOG=1"); });
    }
  }

  void tell_service(std::string_view state) {
    if (const auto told = notify_socket_.tell(state); !told)
      daemon_log().warn("cannot send {} to the service manager: {}", state, told.error().to_string());
  }

  config::DaemonConfig config_;
  RunOptions options_;
  NotifySocket notify_socket_;
  Departure& departure_;
  std::shared_ptr<node::RecoveryProgress> progress_ = std::make_shared<node::RecoveryProgress>();
  std::unique_ptr<Backend> backend_;
  JobSetBackend* job_set_ = nullptr;  // backend_, if it is one
  std::shared_ptr<const store::Store> store_;
  std::shared_ptr<plugin::PluginCatalog> plugins_;
  std::atomic<bool> input_has_ended_ = false;
  Services services_;
  EndReader end_reader_;
  std::optional<MismatchWatch> mismatches_;
  GroupNeedsReader group_needs_;
  std::unique_ptr<pipeline::DiskBudget> disk_budget_;  // null on the Kafka back end, and for a one-off job
  std::unique_ptr<pipeline::Supervisor> supervisor_;
  std::unique_ptr<placement::Placer> placer_;
  std::optional<DrainWatch> drain_watch_;
  std::optional<PluginUpgrades> upgrades_;
  std::optional<RemovedJobs> removed_jobs_;
  std::unique_ptr<Reloader> reloader_;
  std::unique_ptr<definitions::Service> definitions_;
  std::unique_ptr<definitions::Provider> provider_;
  std::unique_ptr<http::Api> api_;
  std::unique_ptr<placement::ApiForwarder> forwarder_;  // null on a standalone node
  std::unique_ptr<http::Server> server_;
  std::optional<CredentialReloader> credentials_;
  std::optional<Watchdog> watchdog_;  // the starter's, until that has ended
  std::jthread reencryption_;         // likewise
  std::thread starter_;
  std::atomic<bool> leaving_ = false;
  std::atomic<bool> replaced_ = false;
  PublishedFiles published_;
  bool closed_cleanly_ = true;
};

[[noreturn]] void leave_fatal(const Error& error) {
  daemon_log().error("fatal: {}", error.to_string());
  logging::print_to_stderr(fmt::format("sluice: acknowledged data cannot be kept durable: {}\n", error.to_string()));
  leave(ExitCode::kFatal, false);
}

// Drains under the watch of the deadline and leaves.
[[noreturn]] void finish(Daemon& daemon, Departure& departure, std::chrono::milliseconds allowed, ExitCode code) {
  const auto deadline = std::chrono::steady_clock::now() + allowed;
  departure.watch(deadline);
  const pipeline::StopReport report = daemon.drain(deadline);
  if (!report.abandoned.empty()) {
    const std::string names = fmt::format("{}", fmt::join(report.abandoned, ", "));
    daemon_log().error("exiting with abandoned connectors: {}", names);
    logging::print_to_stderr(
        fmt::format("sluice: a call into {} never returned; it was abandoned, its undelivered records stay pending\n", names));
    leave(ExitCode::kAbandoned, false);
  }
  // The watch over the deadline has heard of it too; whichever comes first, the process leaves with the same code.
  if (const auto error = daemon.fatal()) leave_fatal(*error);
  if (!daemon.closed_cleanly()) leave(code == ExitCode::kOk ? ExitCode::kFailure : code, false);
  departure.set_step("destroy");
  daemon.destroy();
  daemon_log().info("stopped");
  leave(daemon.report_end(code), true);
}

}  // namespace

void run_daemon(const Console& console, const RunOptions& options) {
  NotifySocket notify_socket = NotifySocket::from_environment();
  Departure departure;
  auto config = config::load_daemon_config(options.config, config::process_environment(), options.further_jobs);
  if (!config) leave(console.report(config.error()), true);
  logging::start(logging::parse_level(config->log.level).value_or(logging::Level::kInfo),
                 config->log.format == "json" ? logging::Format::kJson : logging::Format::kText);
  if (const auto valid = require_valid_job_file(*config); !valid) leave(console.report(valid.error()), true);
  raise_file_limit();
  limit_heap_arenas();
  const auto allowed = config->shutdown_deadline;
  Daemon daemon(*std::move(config), options, std::move(notify_socket), departure);
  if (const auto started = daemon.start(); !started) {
    const ExitCode code = console.report(started.error());
    finish(daemon, departure, allowed, code);
  }
  const Departure::Reason reason = [&] {
    const HeapTrimmer trimmer;
    return departure.wait([&] { daemon.request_reload(); });
  }();
  if (reason.fatal) leave_fatal(*reason.fatal);
  const std::string cause = daemon.stops_itself() ? "shutting down" : reason.signal;
  daemon_log().info("{}: draining, at most {} s", cause, std::chrono::duration<double>(allowed).count());
  finish(daemon, departure, allowed, daemon.stopped_early() ? ExitCode::kFailure : ExitCode::kOk);
}

}  // namespace sluice::app
