// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "runtime/definitions/diff.hpp"
#include "runtime/definitions/loaded.hpp"

namespace sluice::definitions {

struct WriteOptions {
  ManagedBy writer = ManagedBy::kApi;
  bool dry_run = false;
  bool create_only = false;
  std::optional<std::uint64_t> expected_version{};  // 0 = the connector must not exist
  std::string note{};                               // see note_of(); a changed note alone makes a new version, but no restart
};

// The active version of a stored connector, not masked.
struct Active {
  Document document{};
  std::string note{};
  std::uint64_t version = 0;  // 0 if the connector is not stored
};

struct Applied {
  std::string key{};
  std::string_view action{};  // created, updated, unchanged or deleted
  std::uint64_t version = 0;
  std::vector<Difference> changes{};
  std::vector<std::string> warnings{};
};

struct Shown {
  Entry entry{};
  boost::json::object definition = {};  // masked
  bool file_changed = false;            // the file on disk is not the one that is shown
};

// Validates and stores connector definitions. A write is durable and applied on this node when it returns. Thread-safe.
class Service {
 public:
  struct Options {
    store::DefinitionStore& store;
    Loader& loader;
    config::SchemaSource schemas;
    config::ConnectorCheck check;  // the plugin's own validation
    // Returns the name of a cluster member that has a connector file with this key.
    std::function<std::optional<std::string>(const std::string& key)> node_with_file;
  };

  explicit Service(Options options) : options_(std::move(options)) {}

  [[nodiscard]] std::shared_ptr<const Loaded> loaded() const { return options_.loader.loaded(); }
  [[nodiscard]] const config::SchemaSource& schemas() const { return options_.schemas; }
  void load_stored() { options_.loader.apply_stored(); }
  // Shows a connector file as it was loaded, not as it is on disk.
  [[nodiscard]] Result<Shown> show(const std::string& key, std::optional<std::uint64_t> version) const;
  [[nodiscard]] Result<Active> active(const std::string& key) const;
  // Newest first, without their text. A connector file has none.
  [[nodiscard]] Result<std::vector<Version>> versions(const std::string& key) const;

  // Fails only if the store does.
  [[nodiscard]] Result<std::vector<config::Finding>> validate(Document document) const;
  // Validates a new connector, including the allow-list. Errors: config.invalid.
  [[nodiscard]] Result<config::ConnectorConfig> resolve(Document document) const;
  // Returns a configuration that has only the document's transforms and formats.
  [[nodiscard]] Result<config::ConnectorConfig> transforms_of(Document document) const;

  [[nodiscard]] Result<Applied> apply(Document document, const WriteOptions& write);
  // Validates all of these new connectors, and then stores them in order. If a write fails, it deletes the earlier ones. Returns warnings.
  [[nodiscard]] Result<std::vector<std::string>> create_all(const std::string& job, const std::vector<Document>& documents);
  // Stores an earlier version, by default the previous one, as a new version.
  [[nodiscard]] Result<Applied> rollback(const std::string& key, std::optional<std::uint64_t> version, const WriteOptions& write);
  [[nodiscard]] Result<Applied> remove(const std::string& key, const WriteOptions& write);

 private:
  [[nodiscard]] Result<History> read_decrypted(const std::string& key) const;
  // Does not decrypt.
  [[nodiscard]] Result<History> read_for_write(const std::string& key, const WriteOptions& write) const;
  [[nodiscard]] Result<Entry> file_entry(const std::string& key) const;
  [[nodiscard]] Result<std::vector<config::Finding>> unmask(Document& document) const;
  [[nodiscard]] std::vector<config::Finding> check(const Document& document) const;
  [[nodiscard]] Result<Applied> add_version(Document document, History history, const WriteOptions& write, std::uint64_t rollback_of);
  // Writes `history` and applies it, unless this is a dry run.
  [[nodiscard]] Result<Applied> commit(Applied applied, const History& history, const WriteOptions& write);

  Options options_;
  std::mutex write_mutex_;  // spares concurrent requests to one node a version conflict
};

}  // namespace sluice::definitions
