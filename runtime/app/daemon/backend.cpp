// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/backend.hpp"

#include "core/backup/offset_gap.hpp"
#include "core/client/client.hpp"
#include "core/client/leader_client.hpp"
#include "core/node/cluster/cluster.hpp"
#include "runtime/api/kafka/groups/admin/group_routes.hpp"
#include "runtime/api/kafka/groups/coordinator.hpp"
#include "runtime/app/daemon/backup_cut.hpp"
#include "runtime/app/daemon/import/import_routes.hpp"
#include "runtime/app/daemon/progress_lines.hpp"
#include "runtime/app/daemon/recovery_log.hpp"
#include "runtime/app/daemon/runtime_dir.hpp"
#include "runtime/base/cpu_count.hpp"
#include "runtime/placement/cluster/coordinator.hpp"
#include "runtime/placement/cluster/options.hpp"
#include "runtime/placement/cluster/upgrade_route.hpp"
#include "runtime/placement/kafka/scheduler.hpp"
#include "runtime/placement/kafka/startup.hpp"
#include "runtime/store/native/native_store.hpp"

namespace sluice::app {
namespace {

class EmbeddedBackend final : public Backend {
 public:
  EmbeddedBackend(const config::DaemonConfig& config, Hooks hooks) : config_(config), hooks_(std::move(hooks)) {}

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
    // Consumers cannot use their groups while the listener is off, so the offsets do not expire then.
    const auto retention = config_.kafka_api ? config_.kafka_api->offsets_retention : metadata::kRetentionAgeMax;
    groups_.emplace(client_.emplace(*node_), *leader_client_, kafka_api::GroupLimits{.offsets_retention = retention});
    return Opened{store::make_native_store(*client_), node_->cluster_id()};
  }

  std::unique_ptr<placement::Placer> make_placer(pipeline::Supervisor& supervisor) override {
    if (node_->cluster() == nullptr) return std::make_unique<placement::Placer>(supervisor);
    return std::make_unique<placement::cluster::Coordinator>(*node_, supervisor, config_);
  }

  void add_routes(http::Router& router) override {
    placement::cluster::add_upgrade_route(router, *node_);
    add_backup_cut_route(router, *node_);
    kafka_api::add_group_routes(router, *groups_, *client_);
    add_import_routes(router, *node_, *client_, *leader_client_, *groups_);
  }
  Result<std::uint16_t> start_kafka_api(KafkaService& service, http::Router& router) override {
    return service.start(config_, *client_, *leader_client_, *groups_, router, [this] { return needs_upgrade(); });
  }
  std::pair<client::Client*, client::LeaderClient*> log_clients() override { return {&*client_, &*leader_client_}; }
  void beat(Heartbeat::Answer answer) override { node_->beat(std::move(answer)); }
  Result<void> close(std::chrono::nanoseconds timeout) override {
    if (groups_) groups_->request_stop();
    return node_ ? node_->close(timeout) : Result<void>();
  }
  [[nodiscard]] std::optional<Error> fatal() const override { return node_ ? node_->fatal() : std::nullopt; }

 private:
  // The catalog of a new member starts at the first feature level, and gets the cluster's from the log.
  [[nodiscard]] bool needs_upgrade() const {
    if (node_->cluster() == nullptr) return true;
    const node::ClusterStatus status = node_->cluster()->status();
    const node::MemberStatus& self = status.members[status.self];
    return self.caught_up && self.levels.required < metadata::FeatureLevel::kNegotiated;
  }

  const config::DaemonConfig& config_;
  const Hooks hooks_;
  const logging::Logger log_;
  std::unique_ptr<node::Node> node_;
  std::optional<client::Client> client_;
  std::optional<client::LeaderClient> leader_client_;
  std::optional<kafka_api::GroupCoordinator> groups_;
};

class KafkaBackend final : public Backend {
 public:
  KafkaBackend(const config::DaemonConfig& config, Hooks hooks) : config_(config), hooks_(std::move(hooks)) {}

  Result<Opened> open() override {
    SLUICE_TRY(data_dir_lock_, placement::kafka::lock_data_dir(config_.data_dir));
    SLUICE_TRY(kafka_, store::kafka::Backend::create(*config_.kafka));
    SLUICE_CHECK(hooks_.on_locked());
    SLUICE_TRY(const U128 cluster_id, placement::kafka::wait_for_kafka(*kafka_, config_.data_dir, hooks_.on_waiting));
    return Opened{{kafka_, &kafka_->store()}, cluster_id};
  }

  std::unique_ptr<placement::Placer> make_placer(pipeline::Supervisor& supervisor) override {
    return std::make_unique<placement::kafka::Scheduler>(*kafka_, supervisor, config_.placement, hooks_.on_replaced);
  }

 private:
  const config::DaemonConfig& config_;
  const Hooks hooks_;
  storage::LockPtr data_dir_lock_;
  std::shared_ptr<store::kafka::Backend> kafka_;
};

}  // namespace

Result<std::unique_ptr<Backend>> choose_backend(const config::DaemonConfig& config, const RunOptions& options, Backend::Hooks hooks) {
  if (options.until_drained && config.cluster) return fail(Errc::kInvalidArgument, "--until-drained cannot be used on a cluster member");
  if (options.until_drained && config.kafka) return fail(Errc::kInvalidArgument, "--until-drained cannot be used on the Kafka back end");
  SLUICE_CHECK(placement::kafka::check_backend_choice(config));
  if (config.kafka) return std::make_unique<KafkaBackend>(config, std::move(hooks));
  return std::make_unique<EmbeddedBackend>(config, std::move(hooks));
}

}  // namespace sluice::app
