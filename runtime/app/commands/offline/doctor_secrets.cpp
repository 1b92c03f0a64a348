// SPDX-License-Identifier: Apache-2.0
// Checks the key file against the data directory. Reads only files, so it works beside a running daemon.
#include <algorithm>
#include <set>
#include <variant>

#include <fmt/format.h>

#include "core/backup/catalog_reader.hpp"
#include "core/backup/log_follower.hpp"
#include "core/backup/partition_reader.hpp"
#include "core/node/group/start_view.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/app/commands/offline/doctor_findings.hpp"
#include "runtime/app/daemon/backend_choice.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/config/encryption/key_file.hpp"
#include "runtime/definitions/history.hpp"
#include "runtime/definitions/masking.hpp"
#include "runtime/pipeline/health/secret_store.hpp"

namespace sluice::app {
namespace {

constexpr const char* kSecretsCheck = "secrets";

// Returns every version of a definition that the catalog's log holds in clear text. That log is never trimmed.
Result<std::set<std::string>> clear_text_versions(const std::string& data_dir) {
  std::set<std::string> found;
  backup::LogFollower follower(storage::posix_storage(), backup::log_at(data_dir, node::kCatalogDirectory));
  SLUICE_CHECK(follower.start());
  SLUICE_CHECK(follower.advance({}, [&](const entry::EntryView& view) -> Result<void> {
    SLUICE_TRY(const auto command, metadata::decode_command(view.body()));
    const auto* stored = std::get_if<metadata::StoreDefinition>(&command);
    if (stored == nullptr) return {};
    const auto history = definitions::decode_history(stored->connector, {.document = stored->document});
    if (!history || history->is_encrypted) return {};
    for (const definitions::Version& version : history->versions) found.insert(version.toml);
    return {};
  }));
  return found;
}

std::vector<std::string> literals_of_version(const std::string& toml, const config::SchemaSource& schemas) {
  const auto document = definitions::parse_document(boost::json::value(toml));
  return document ? definitions::literal_secrets(*document, schemas) : std::vector<std::string>();
}

void check_key_in_use(Findings& out, const std::string& what, std::string_view key_id, const config::SecretKeys& keys, const char* hint) {
  if (key_id == keys.active_id()) return;
  const std::string form = key_id.empty() ? "in clear text" : fmt::format("encrypted with key {}", key_id);
  out.push_back({kSecretsCheck, Verdict::kWarning, fmt::format("{} is still {}", what, form), hint});
}

void add_undecryptable(Findings& out, const Error& error) {
  out.push_back({kSecretsCheck, Verdict::kFailed, error.to_string(), std::string(error.explanation())});
}

Result<void> check_stored_definitions(Findings& out, const metadata::Catalog& catalog, const config::DaemonConfig& daemon,
                                      const config::SchemaSource& schemas) {
  const config::SecretKeys& keys = daemon.secret_keys;
  std::set<std::string> exposed_literals;
  if (!keys.active_id().empty()) {
    SLUICE_TRY(const auto exposed, clear_text_versions(daemon.data_dir.string()));
    for (const std::string& toml : exposed) {
      const std::vector<std::string> literals = literals_of_version(toml, schemas);
      exposed_literals.insert(literals.begin(), literals.end());
    }
  }
  for (const auto& [key, stored] : catalog.stored_definitions()) {
    const auto history = definitions::decode_history(key, {.document = stored.document});
    if (!history || history->versions.empty()) continue;  // the daemon reports it
    const auto decrypted = definitions::decrypt_history(keys, key, *history);
    if (!decrypted) {
      add_undecryptable(out, decrypted.error());
      continue;
    }
    check_key_in_use(out, fmt::format("the definition of '{}'", key), history->key_id(), keys, "Restart the daemon to apply the key file.");
    const auto is_exposed = [&](const std::string& literal) { return exposed_literals.contains(literal); };
    if (exposed_literals.empty() || std::ranges::none_of(literals_of_version(decrypted->versions.front().toml, schemas), is_exposed))
      continue;
    out.push_back(
        {kSecretsCheck, Verdict::kWarning,
         fmt::format("'{}' uses a secret that was once stored without a key; the catalog's log and all backups keep that text", key),
         "Change the credential where it was issued, and apply the definition with the new one."});
  }
  return {};
}

void check_secret_states(Findings& out, const metadata::Catalog& catalog, const config::DaemonConfig& daemon) {
  for (const auto& [name, topic] : catalog.topics()) {
    const auto key = pipeline::secret_state_owner(name);
    if (!key) continue;
    const auto state = backup::read_partition_state(storage::posix_storage(), daemon.data_dir.string(),
                                                    {topic.groups.front(), topic.origin_of(0).incarnation});
    // Recovery and `sluice log verify` report logs that cannot be read.
    const auto* source = state ? state->source(pipeline::secret_state_source(*key)) : nullptr;
    if (source == nullptr || !source->state || source->state->bytes.empty()) continue;
    const std::string_view stored = as_text(source->state->bytes);
    if (const auto clear = pipeline::decrypt_secret_state(daemon.secret_keys, *key, stored); !clear) {
      add_undecryptable(out, clear.error());
      continue;
    }
    check_key_in_use(out, fmt::format("the secret state of '{}'", *key), config::SecretKeys::key_id_of(stored), daemon.secret_keys,
                     "Restart the node that runs the connector. If the connector was removed, run `sluice connector purge KEY`.");
  }
}

void check_key_file(Findings& out, const config::DaemonConfig& daemon) {
  if (daemon.secrets_key_file.empty()) return;
  const config::SecretKeys& keys = daemon.secret_keys;
  const std::string use = keys.active_id().empty() ? "none encrypts" : fmt::format("{} encrypts", keys.active_id());
  out.push_back(
      {"key file", Verdict::kOk, fmt::format("{} has {}; {}", daemon.secrets_key_file.string(), fmt::join(keys.ids(), ", "), use)});
  if (const auto exposure = config::key_file_exposure(daemon)) out.push_back({"key file", Verdict::kWarning, *exposure});
  if (daemon.kafka) {
    out.push_back(
        {kSecretsCheck, Verdict::kOk,
         fmt::format("not checked in Kafka, which keeps replaced values until it compacts _{0}.meta and _{0}.state", daemon.kafka->name)});
  }
}

}  // namespace

void check_secrets(Findings& out, const config::DaemonConfig& daemon, const std::shared_ptr<plugin::PluginCatalog>& plugins) {
  check_key_file(out, daemon);
  if (daemon.kafka || !has_embedded_log(daemon.data_dir)) return;
  const auto checked = [&]() -> Result<void> {
    SLUICE_TRY(const auto catalog, backup::read_catalog(storage::posix_storage(), daemon.data_dir.string()));
    check_secret_states(out, catalog, daemon);
    return check_stored_definitions(out, catalog, daemon, schemas_of(plugins));
  }();
  if (!checked && !daemon.secrets_key_file.empty())
    out.push_back({kSecretsCheck, Verdict::kWarning, "cannot be checked: " + checked.error().to_string()});
}

}  // namespace sluice::app
