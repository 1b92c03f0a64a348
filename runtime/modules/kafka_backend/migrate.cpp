// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/migrate.hpp"

#include <string>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/client/client.hpp"
#include "runtime/app/daemon/backend_choice.hpp"
#include "runtime/app/daemon/runtime_dir.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/files.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/definitions/reencryption.hpp"
#include "runtime/modules/kafka_backend/placement/migration.hpp"
#include "runtime/modules/kafka_backend/placement/startup.hpp"
#include "runtime/store/native/native_store.hpp"

namespace sluice::app {

Result<ExitCode> migrate_to_kafka(const Console& console, const std::filesystem::path& config_file) {
  const config::Environment environment = config::process_environment();
  SLUICE_TRY(const auto daemon, config::load_daemon_config(config_file, environment));
  if (!daemon.kafka)
    return fail(config::Errc::kInvalid, fmt::format("{} needs a [backend] table with type = \"kafka\"", daemon.file.string()));
  if (!has_embedded_log(daemon.data_dir)) return fail(Errc::kNotFound, fmt::format("{} holds no embedded log", daemon.data_dir.string()));

  SLUICE_TRY(const auto backend, store::kafka::Backend::create(*daemon.kafka));
  SLUICE_TRY(const auto embedded,
             node::Node::open({.data_dir = daemon.data_dir.string(),
                               .runtime_dir = daemon.runtime_dir.empty() ? default_runtime_dir() : daemon.runtime_dir.string(),
                               .verify_sealed = false,
                               .scrub_bytes_per_second = 0}));
  if (!daemon.secrets_key_file.empty()) {
    // The key may be new, and Kafka must not get the clear text.
    client::Client client(*embedded);
    SLUICE_CHECK(definitions::reencrypt_store(*store::make_native_store(client), daemon.secret_keys));
  }
  SLUICE_TRY(const auto report, placement::kafka::migrate(*embedded, *backend, {daemon, schemas_of(make_plugin_catalog(daemon, {}))}));
  SLUICE_CHECK(files::write_atomically(daemon.data_dir / kMigratedFile, to_hex(embedded->cluster_id()) + "\n"));
  if (console.json()) {
    console.print_json(boost::json::object{
        {"topics", report.topics}, {"records", report.records}, {"warnings", boost::json::value_from(report.warnings)}});
  } else {
    for (const std::string& warning : report.warnings) console.warn("warning: " + warning);
    console.print(
        fmt::format("Copied {} record(s) of {} topic(s) to Kafka. Start the worker with `sluice run`.\n", report.records, report.topics));
  }
  return ExitCode::kOk;
}

}  // namespace sluice::app
