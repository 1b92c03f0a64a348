// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/service.hpp"

#include <algorithm>
#include <set>
#include <span>

#include <fmt/format.h>

#include "core/base/clock.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/config/cluster_rules.hpp"
#include "runtime/config/reading.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/definitions/errc.hpp"
#include "runtime/definitions/masking.hpp"

namespace sluice::definitions {
namespace {

constexpr std::size_t kShownKeyBytesMax = 100;

std::unexpected<Error> not_defined(const std::string& key) {
  return fail(Errc::kNotFound, fmt::format("connector '{}' is not defined", clean_text(key, kShownKeyBytesMax)));
}

Result<void> require_valid(const std::vector<config::Finding>& findings) {
  if (config::has_errors(findings)) return fail(config::Errc::kInvalid, config::joined(findings));
  return {};
}

Result<Document> document_of(const Version& version) {
  return require_document(boost::json::value(version.toml), fmt::format("version {}", version.number));
}

// Connect's API records a reset of a SQL sink's offsets in this setting. A rollback restores the configuration, but not the offsets.
void keep_offsets_reset(const History& history, Document& restored) {
  const auto setting = [](const Document& document, std::string_view name) {
    const boost::json::value* settings = document.values.if_contains("plugin_config");
    return settings != nullptr && settings->is_object() ? settings->get_object().if_contains(name) : nullptr;
  };
  if (const auto* storage = setting(restored, "store_offsets"); storage == nullptr || *storage == "always") return;
  for (const Version& version : history.versions) {
    const Document document = document_of(version).value_or(Document());
    const boost::json::value* time = setting(document, "offsets_valid_from");
    if (time == nullptr || document.text("plugin") != restored.text("plugin")) continue;
    restored.values.at("plugin_config").get_object()["offsets_valid_from"] = *time;
    return;
  }
}

Result<Document> active_document(const History& history) {
  return history.versions.empty() ? Document() : document_of(history.versions.front());
}

std::string active_note(const History& history) {
  return history.versions.empty() ? std::string() : note_of(history.versions.front());
}

Result<Version> find_version(const std::string& key, const History& history, std::uint64_t number) {
  if (history.versions.empty()) return not_defined(key);
  const auto found = std::ranges::find(history.versions, number, &Version::number);
  if (found != history.versions.end()) return *found;
  if (history.versions.size() == 1)
    return fail(Errc::kNotFound, fmt::format("connector '{}' has only version {}", key, history.active_number()));
  return fail(Errc::kNotFound, fmt::format("connector '{}' has no version {}; it has versions {} to {}", key, number,
                                           history.versions.back().number, history.active_number()));
}

// Leaves a connector that another request has written.
Result<void> undo_creation(store::DefinitionStore& store, const std::string& key, TimestampUs stored_at) {
  SLUICE_TRY(const History history, read_history(store, key));
  if (history.active_number() != 1 || history.versions.front().stored_at != stored_at) return {};
  return write_history(store, {}, key, {.revision = history.revision});
}

Result<void> write_new_connectors(store::DefinitionStore& store, const config::SecretKeys& keys, const std::string& job,
                                  std::span<const Document> documents) {
  const TimestampUs now = system_clock().wall();
  for (std::size_t i = 0; i < documents.size(); ++i) {
    auto written = write_history(store, keys, documents[i].text("key"),
                                 {.versions = {Version{1, now, 0, with_job(to_toml(documents[i].values), job)}}});
    if (written) continue;
    // A write that timed out may have taken effect.
    std::vector<std::string> left;
    for (const Document& document : documents.first(i + 1)) {
      if (!undo_creation(store, document.text("key"), now)) left.push_back(document.text("key"));
    }
    if (!left.empty()) written.error().with("may_remain", fmt::to_string(fmt::join(left, ", ")));
    return written;
  }
  for (const Document& document : documents) logging::Logger(document.text("key")).info("definition created (api, version 1)");
  return {};
}

}  // namespace

Result<Entry> Service::file_entry(const std::string& key) const {
  const auto current = loaded();
  const auto found = current->entries.find(key);
  if (found != current->entries.end() && found->second.managed_by == ManagedBy::kFile) return found->second;
  if (const auto node = options_.node_with_file(key))
    return fail(Errc::kManagedElsewhere, fmt::format("connector '{}' is managed by a connector file on node '{}'", key, *node));
  return not_defined(key);
}

Result<History> Service::read_decrypted(const std::string& key) const {
  SLUICE_TRY(History history, read_history(options_.store, key));
  return decrypt_history(loaded()->daemon.secret_keys, key, std::move(history));
}

Result<Shown> Service::show(const std::string& key, std::optional<std::uint64_t> version) const {
  SLUICE_TRY(const History history, read_decrypted(key));
  if (history.versions.empty()) {
    SLUICE_TRY(const Entry entry, file_entry(key));
    if (version) return fail(Errc::kNotFound, fmt::format("connector '{}' is managed by a file and has no versions", key));
    const Result<std::string> on_disk = files::read(entry.file);
    SLUICE_TRY(const std::string text, entry.file_text.empty() ? on_disk : Result<std::string>(entry.file_text));
    SLUICE_TRY(const Document document, require_document(boost::json::value(entry.job_part.empty() ? text : entry.job_part), entry.file));
    return Shown{entry, mask_secrets(document, options_.schemas), !on_disk || *on_disk != text};
  }
  SLUICE_TRY(const Version found, find_version(key, history, version.value_or(history.active_number())));
  SLUICE_TRY(const Document document, document_of(found));
  Entry entry{.managed_by = history.managed_by, .version = found.number, .stored_at = found.stored_at};
  if (const auto current = loaded(); current->entries.contains(key) && current->entries.at(key).version == found.number)
    entry.rejected = current->entries.at(key).rejected;
  return Shown{std::move(entry), mask_secrets(document, options_.schemas)};
}

Result<Active> Service::active(const std::string& key) const {
  SLUICE_TRY(const History history, read_decrypted(key));
  SLUICE_TRY(Document document, active_document(history));
  return Active{std::move(document), active_note(history), history.active_number()};
}

Result<std::vector<Version>> Service::versions(const std::string& key) const {
  SLUICE_TRY(History history, read_history(options_.store, key));
  if (history.versions.empty()) {
    if (const auto file = file_entry(key); !file && file.error().is(Errc::kNotFound)) return not_defined(key);
  }
  for (Version& version : history.versions) version.toml.clear();
  return std::move(history.versions);
}

Result<std::vector<config::Finding>> Service::unmask(Document& document) const {
  SLUICE_TRY(const History history, read_decrypted(document.text("key")));
  SLUICE_TRY(const Document active, active_document(history));
  return restore_secrets(document, active, options_.schemas);
}

std::vector<config::Finding> Service::check(const Document& document) const {
  const auto current = loaded();
  std::vector<std::string> keys;
  keys.reserve(current->entries.size());
  for (const auto& [key, entry] : current->entries) keys.push_back(key);
  auto reading = config::read_definition(document.tree(), current->daemon, options_.schemas, config::ReadFor::kValidation, keys);
  if (reading.config) std::ranges::move(options_.check(*reading.config), std::back_inserter(reading.findings));
  return std::move(reading.findings);
}

Result<std::vector<config::Finding>> Service::validate(Document document) const {
  SLUICE_TRY(auto findings, unmask(document));
  return findings.empty() ? check(document) : std::move(findings);
}

Result<config::ConnectorConfig> Service::resolve(Document document) const {
  SLUICE_CHECK(require_valid(restore_secrets(document, {}, options_.schemas)));
  auto reading = config::read_definition(document.tree(), loaded()->daemon, options_.schemas, config::ReadFor::kValidation);
  if (!reading.config) return fail(config::Errc::kInvalid, config::joined(reading.findings));
  SLUICE_CHECK(require_valid(options_.check(*reading.config)));
  return *std::move(reading.config);
}

Result<config::ConnectorConfig> Service::transforms_of(Document document) const {
  document.values.erase("plugin_config");
  SLUICE_TRY(const auto findings, unmask(document));
  SLUICE_CHECK(require_valid(findings));
  auto reading = config::read_definition(document.tree(), loaded()->daemon, options_.schemas, config::ReadFor::kPreview);
  if (!reading.config) return fail(config::Errc::kInvalid, config::joined(reading.findings));
  return *std::move(reading.config);
}

Result<History> Service::read_for_write(const std::string& key, const WriteOptions& write) const {
  SLUICE_TRY(History history, read_history(options_.store, key));
  const auto current = loaded();
  if (history.versions.empty()) {
    const auto file = file_entry(key);
    if (file) return fail(Error(Errc::kManagedElsewhere, fmt::format("connector '{}' is managed by the file {}", key, file->file)));
    if (!file.error().is(Errc::kNotFound)) return fail(file.error());
    for (const auto& [other, entry] : current->entries) {
      if (other == key || entry.running_key == other || !current->daemon.cluster) continue;
      for (const config::ClusterMember& member : current->daemon.cluster->members) {
        if (config::key_on_node(other, member.name) == key)
          return fail(Errc::kManagedElsewhere, fmt::format("'{}' is the instance of connector '{}' on node '{}'", key, other, member.name));
      }
    }
  } else if (history.managed_by != write.writer && current->daemon.definitions.provider) {
    // Once the provider is removed from sluice.toml, the API can take over its connectors.
    return fail(Errc::kManagedElsewhere,
                fmt::format("connector '{}' is managed by the {}", key, history.managed_by == ManagedBy::kApi ? "API" : "provider"));
  } else if (write.create_only) {
    return fail(Errc::kExists, fmt::format("connector '{}' already exists", key));
  }
  if (write.expected_version && *write.expected_version != history.active_number()) {
    return fail(Errc::kVersionConflict, fmt::format("connector '{}' is at version {}, not {}", clean_text(key, kShownKeyBytesMax),
                                                    history.active_number(), *write.expected_version));
  }
  return history;
}

Result<Applied> Service::apply(Document document, const WriteOptions& write) {
  const std::lock_guard lock(write_mutex_);
  SLUICE_TRY(History history, read_for_write(document.text("key"), write));
  SLUICE_TRY(history, decrypt_history(loaded()->daemon.secret_keys, document.text("key"), std::move(history)));
  return add_version(std::move(document), std::move(history), write, 0);
}

Result<std::vector<std::string>> Service::create_all(const std::string& job, const std::vector<Document>& documents) {
  const std::lock_guard lock(write_mutex_);
  const WriteOptions trial{.dry_run = true, .create_only = true};
  std::set<std::string> keys;
  std::set<std::string> warnings;
  for (const Document& document : documents) {
    SLUICE_TRY(History history, read_for_write(document.text("key"), trial));
    SLUICE_TRY(const Applied applied, add_version(document, std::move(history), trial, 0));
    keys.insert(applied.key);
    warnings.insert(applied.warnings.begin(), applied.warnings.end());
  }
  const Result<void> written = write_new_connectors(options_.store, loaded()->daemon.secret_keys, job, documents);
  const pipeline::ReloadReport report = options_.loader.apply_stored();
  if (!written) return fail(written.error());
  warnings.insert(report.warnings.begin(), report.warnings.end());
  for (const pipeline::Change& change : report.changes) {
    if (keys.contains(change.key) && !change.error.empty())
      warnings.insert(fmt::format("connector '{}' is stored but not applied: {}", change.key, change.error));
  }
  return std::vector(warnings.begin(), warnings.end());
}

Result<Applied> Service::rollback(const std::string& key, std::optional<std::uint64_t> version, const WriteOptions& write) {
  const std::lock_guard lock(write_mutex_);
  SLUICE_TRY(History history, read_for_write(key, write));
  if (history.versions.empty()) return not_defined(key);
  SLUICE_TRY(history, decrypt_history(loaded()->daemon.secret_keys, key, std::move(history)));
  SLUICE_TRY(const Version target, find_version(key, history, version.value_or(history.active_number() - 1)));
  SLUICE_TRY(Document document, document_of(target));
  WriteOptions restoring = write;
  restoring.note = note_of(target);
  keep_offsets_reset(history, document);
  return add_version(std::move(document), std::move(history), restoring, target.number);
}

Result<Applied> Service::remove(const std::string& key, const WriteOptions& write) {
  const std::lock_guard lock(write_mutex_);
  SLUICE_TRY(const History history, read_for_write(key, write));
  if (history.versions.empty()) return not_defined(key);
  // A definition can be deleted without its key.
  const History decrypted = decrypt_history(loaded()->daemon.secret_keys, key, history).value_or(History());
  const Document active = active_document(decrypted).value_or(Document());
  return commit({key, "deleted", history.active_number(), diff(active, {}, options_.schemas)}, {.revision = history.revision}, write);
}

Result<Applied> Service::add_version(Document document, History history, const WriteOptions& write, std::uint64_t rollback_of) {
  SLUICE_TRY(const Document active, active_document(history));
  SLUICE_CHECK(require_valid(restore_secrets(document, active, options_.schemas)));
  Applied applied{document.text("key"), "unchanged", history.active_number(), diff(active, document, options_.schemas)};
  const std::string note = active_note(history);
  const bool unchanged = !history.versions.empty() && applied.changes.empty() && history.managed_by == write.writer &&
                         (write.note.empty() || write.note == note);
  if (!unchanged && write.note.empty() && !note.empty()) {
    applied.warnings.emplace_back(
        "the connector was created through Kafka Connect's API, which does not show it after this change; a rollback returns it there");
  }
  // Validation starts a process, which is too costly for every poll.
  if (unchanged && write.writer == ManagedBy::kProvider) return applied;
  const std::vector<config::Finding> findings = check(document);
  SLUICE_CHECK(require_valid(findings));
  for (const config::Finding& finding : findings) applied.warnings.push_back(config::to_string(finding));
  if (loaded()->daemon.secret_keys.active_id().empty() && !literal_secrets(document, options_.schemas).empty()) {
    applied.warnings.emplace_back(
        "the definition has a literal secret, which the data directory and its backups store unencrypted; use a ${file:PATH} or "
        "${env:NAME} reference, or set `secrets.key_file`");
  }
  if (!unchanged) {
    applied.action = history.versions.empty() ? "created" : "updated";
    history.managed_by = write.writer;
    const std::string job = history.versions.empty() ? "" : job_of(history.versions.front());
    history.versions.insert(history.versions.begin(), Version{++applied.version, system_clock().wall(), rollback_of,
                                                              with_note(with_job(to_toml(document.values), job), write.note)});
  }
  // An unchanged definition is written too. Its new revision makes every node load it again, which retries a failed load.
  return commit(std::move(applied), history, write);
}

Result<Applied> Service::commit(Applied applied, const History& history, const WriteOptions& write) {
  if (write.dry_run) return applied;
  const Result<void> written = write_history(options_.store, loaded()->daemon.secret_keys, applied.key, history);
  if (written)
    logging::Logger(applied.key).info("definition {} ({}, version {})", applied.action, to_string(write.writer), applied.version);
  // A write that timed out may have taken effect.
  const pipeline::ReloadReport report = options_.loader.apply_stored();
  if (!written) return fail(written.error());
  applied.warnings.insert(applied.warnings.end(), report.warnings.begin(), report.warnings.end());
  for (const pipeline::Change& change : report.changes) {
    if (change.key == applied.key && !change.error.empty())
      applied.warnings.push_back("the change is stored but not applied: " + change.error);
  }
  return applied;
}

}  // namespace sluice::definitions
