// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/backend.hpp"

#include "core/backup/offset_gap.hpp"
#include "core/client/client.hpp"
#include "core/client/leader_client.hpp"
#include "runtime/app/daemon/backend_choice.hpp"
#include "runtime/app/daemon/backup_cut.hpp"
#include "runtime/app/daemon/progress_lines.hpp"
#include "runtime/app/daemon/recovery_log.hpp"
#include "runtime/app/daemon/runtime_dir.hpp"
#include "runtime/app/module.hpp"
#include "runtime/base/cpu_count.hpp"
#include "runtime/placement/cluster/coordinator.hpp"
#include "runtime/placement/cluster/options.hpp"
#include "runtime/placement/cluster/upgrade_route.hpp"
#include "runtime/store/native/native_store.hpp"

namespace sluice::app {
namespace {

class EmbeddedBackend final : public Backend {
 public:
  EmbeddedBackend(const config::DaemonConfig& config, BackendHooks hooks) : config_(config), hooks_(std::move(hooks)) {}

  Result<Opened> open() override {
    if (config_.kafka_api) SLUICE_CHECK(backup::check_offset_gaps_complete(storage::posix_storage(), config_.data_dir));
    const ProgressLines lines(hooks_.progress, log_);
    SLUICE_TRY(node_, node::Node::open({.data_dir = config_.data_dir.string(),
                                        .runtime_dir = config_.runtime_dir.empty() ? default_runtime_dir() : config_.runtime_dir.string(),
                                        .verify_sealed = config_.recovery.verify_sealed,
                                        .shards = config_.shards != 0 ? config_.shards : usable_cpus(),
                                        .on_locked = hooks_.on_locked,
                                        .progress = hooks_.progress,
                                        .on_fatal = hooks_.on_fatal,
                                        .on_warning = [this](const Error& error) { log_.warn("{}", error.to_string()); },
                                        .on_damage = [this](const Error& error) { log_damage(error, log_); },
                                        .on_notice = [this](const Error& error) { log_.warn("{}", error.to_string()); },
                                        .scrub_bytes_per_second = config_.recovery.scrub_bytes_per_second,
                                        .scrub_interval = config_.recovery.scrub_interval,
                                        .cluster = placement::cluster::options_of(config_)}));
    log_recovery(node_->recovery(), log_);
    leader_client_.emplace(*node_);
    client_.emplace(*node_);
    return Opened{store::make_native_store(*client_), node_->cluster_id(), EmbeddedLog{*node_, *client_, *leader_client_}};
  }

  std::unique_ptr<placement::Placer> make_placer(pipeline::Supervisor& supervisor) override {
    if (node_->cluster() == nullptr) return std::make_unique<placement::Placer>(supervisor);
    return std::make_unique<placement::cluster::Coordinator>(*node_, supervisor, config_);
  }

  void add_routes(http::Router& router) override {
    placement::cluster::add_upgrade_route(router, *node_);
    add_backup_cut_route(router, *node_);
  }
  void beat(Heartbeat::Answer answer) override { node_->beat(std::move(answer)); }
  Result<void> close(std::chrono::nanoseconds timeout) override { return node_ ? node_->close(timeout) : Result<void>(); }
  [[nodiscard]] std::optional<Error> fatal() const override { return node_ ? node_->fatal() : std::nullopt; }

 private:
  const config::DaemonConfig& config_;
  const BackendHooks hooks_;
  const logging::Logger log_;
  std::unique_ptr<node::Node> node_;
  std::optional<client::Client> client_;
  std::optional<client::LeaderClient> leader_client_;
};

}  // namespace

Result<std::unique_ptr<Backend>> choose_backend(const config::DaemonConfig& config, const RunOptions& options, BackendHooks hooks) {
  if (options.until_drained && config.cluster) return fail(Errc::kInvalidArgument, "--until-drained cannot be used on a cluster member");
  if (options.until_drained && config.kafka) return fail(Errc::kInvalidArgument, "--until-drained cannot be used on the Kafka back end");
  SLUICE_CHECK(check_backend_choice(config));
  for (const Module& each : modules()) {
    if (auto backend = each.make_backend != nullptr ? each.make_backend(config, hooks) : nullptr) return backend;
  }
  return std::make_unique<EmbeddedBackend>(config, std::move(hooks));
}

}  // namespace sluice::app
