// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/module.hpp"

#include <CLI/CLI.hpp>

#include "runtime/app/commands/cli_commands.hpp"
#include "runtime/app/daemon/backend.hpp"
#include "runtime/modules/kafka_backend/migrate.hpp"
#include "runtime/modules/kafka_backend/placement/scheduler.hpp"
#include "runtime/modules/kafka_backend/placement/startup.hpp"
#include "runtime/modules/kafka_backend/store/rdkafka/connection.hpp"

namespace sluice::app {
namespace {

class KafkaBackend final : public Backend {
 public:
  KafkaBackend(const config::DaemonConfig& config, BackendHooks hooks) : config_(config), hooks_(std::move(hooks)) {}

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
  const BackendHooks hooks_;
  storage::LockPtr data_dir_lock_;
  std::shared_ptr<store::kafka::Backend> kafka_;
};

std::unique_ptr<Backend> make_kafka_backend(const config::DaemonConfig& config, const BackendHooks& hooks) {
  return config.kafka ? std::make_unique<KafkaBackend>(config, hooks) : nullptr;
}

Result<void> check_kafka_properties(const config::DaemonConfig& config) {
  if (config.kafka) SLUICE_CHECK(store::kafka::Connection(*config.kafka).make_conf({}));
  return {};
}

void add_migrate_command(CLI::App& app, CommandLine& line) {
  auto& file = line.make<std::filesystem::path>();
  file = "sluice.toml";
  add_command(app, line, "migrate", "Copy a stopped node's log and positions to the Kafka back end",
              [&file](const Console& console) { return migrate_to_kafka(console, file); })
      ->add_option("--config", file, kConfigHelp)
      ->capture_default_str();
}

}  // namespace

Module kafka_backend_module() {
  return {.add_commands = add_migrate_command, .make_backend = make_kafka_backend, .check_config = check_kafka_properties};
}

}  // namespace sluice::app
