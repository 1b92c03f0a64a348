// SPDX-License-Identifier: Apache-2.0
// Translates a Kafka Connect configuration into a connector definition. It reads no file and contacts no server.
#pragma once

#include <expected>

#include "runtime/modules/connect/translation/connector_class.hpp"
#include "runtime/modules/connect/translation/providers.hpp"

namespace sluice::connect {

inline constexpr std::size_t kConfigBytesMax = 256U << 10;  // of a file or request, and of all keys and values together
inline constexpr std::size_t kConfigKeysMax = 1000;

struct Translation {
  std::string name{};
  std::string key{};
  const ConnectorClass* connector_class = nullptr;  // null if the class is not supported
  boost::json::object definition{};                 // as definitions::Document::values; empty after a refusal
  std::vector<KeyResult> keys{};
  std::vector<std::string> warnings{};
  bool is_deferred = false;          // the definition depends on values from config providers, so it must not be stored
  Properties provided{};             // the resolved values that belong to the connector, by key
  Properties implied{};              // keys that were missing, with the value that the translation has chosen
  Properties used_worker{};          // the worker's properties that the result depends on
  boost::json::object incomplete{};  // what a supported class translated despite a refusal; it must not run

  [[nodiscard]] bool accepted() const { return !definition.empty(); }
  // One line for each refused key: "KEY: REASON".
  [[nodiscard]] std::string refusals() const;
};

// The references of Keys::take_embedded() are resolved only for a definition that runs, so that an import need not read them.
// Only kStore chooses between the defaults of the original's versions. kKeep replaces a definition that was stored without that choice.
enum class Purpose : std::uint8_t { kStore, kKeep, kRun };

// `config` includes `name`. `worker` holds the worker's properties. The definition still has to pass the daemon's validation.
// A reference to a config provider stays a reference, unless a class must read its value. Without `resolve`, such a key is refused.
[[nodiscard]] Translation translate(const Properties& config, const Properties& worker = {}, const ResolveReference& resolve = {},
                                    Purpose purpose = Purpose::kStore);

// Adapts a definition that replaces `stored`. A Debezium source of release 0.3 stays without `drop_in`, which would change its events.
void keep_released_events(const boost::json::value& stored, boost::json::object& definition);

// Whether an entry of [[transforms]] unwraps Debezium's events, and does not say what becomes of a delete.
[[nodiscard]] bool lacks_delete_mode(const boost::json::object& step);

// Adapts a stored translation of `config`. Before release 0.5, it had the mode `all_tables` even if Debezium creates no publication.
void narrow_released_publication(const Properties& config, boost::json::object& definition);

// The same name always gives the same key. A name that is not a valid key gets a suffix from its hash.
[[nodiscard]] std::string connector_key(std::string_view name);

[[nodiscard]] const std::vector<ConnectorClass>& connector_classes();
// Accepts a full name, a simple name, or a simple name without "Connector". Returns null for another class.
[[nodiscard]] const ConnectorClass* find_class(std::string_view name);

// Reads {"name": ..., "config": {...}} or a flat map. Numbers and booleans become text, and nulls are dropped.
[[nodiscard]] std::expected<Properties, std::string> properties_from_json(const boost::json::value& json);
// Turns the variables of Connect's container images, such as CONNECT_KEY_CONVERTER, into worker properties. Ignores other variables.
[[nodiscard]] Properties worker_from_variables(const std::map<std::string, std::string>& variables);

struct ConfigFile {
  Properties config{};
  bool is_running = true;  // false with an initial_state of PAUSED or STOPPED
};
// Reads a connector's file: JSON or Java properties.
[[nodiscard]] std::expected<ConfigFile, std::string> read_config(std::string_view bytes);
// Reads a worker's file: Java properties, JSON, or the variables in an env file or a Compose file.
[[nodiscard]] std::expected<Properties, std::string> read_worker(std::string_view bytes);

}  // namespace sluice::connect
