// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/backend.hpp"

#include "core/backup/offset_gap.hpp"
#include "core/client/client.hpp"
#include "core/client/leader_client.hpp"
#include "runtime/app/daemon/backend_choice.hpp"
#include "runtime/app/daemon/backup_cut.hpp"
#include "runtime/app/daemon/node_options.hpp"
#include "runtime/app/daemon/progress_lines.hpp"
#include "runtime/app/daemon/recovery_log.hpp"
#include "runtime/app/module.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/placement/cluster/coordinator.hpp"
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
    node::NodeOptions options = node_options_of(config_);
    options.on_locked = hooks_.on_locked;
    options.progress = hooks_.progress;
    options.on_fatal = hooks_.on_fatal;
    SLUICE_TRY(node_, node::Node::open(std::move(options)));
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
  if (config::runs_job_set(config) && (config.cluster || config.kafka || config.kafka_api))
    return fail(Errc::kInvalidArgument, "several jobs need a sluice.toml to use a cluster, the Kafka back end or the Kafka listener");
  SLUICE_CHECK(check_backend_choice(config));
  for (const Module& each : modules()) {
    if (auto backend = each.make_backend != nullptr ? each.make_backend(config, hooks) : nullptr) return backend;
  }
  return std::make_unique<EmbeddedBackend>(config, std::move(hooks));
}

}  // namespace sluice::app
