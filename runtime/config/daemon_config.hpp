// SPDX-License-Identifier: Apache-2.0
// sluice.toml after validation.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/config/backend_config.hpp"
#include "runtime/config/encryption/secret_keys.hpp"
#include "runtime/config/http_config.hpp"
#include "runtime/config/keys/definitions_config.hpp"

namespace sluice::config {

struct Tree;

struct LogConfig {
  std::string level = "info";   // trace, debug, info, warn, error
  std::string format = "text";  // text, json
};

struct RecoveryConfig {
  bool verify_sealed = false;                        // verify = "full"
  std::uint64_t scrub_bytes_per_second = 16u << 20;  // scrub_rate; 0 = no scrub
  std::chrono::milliseconds scrub_interval = std::chrono::hours{7 * 24};
};

struct ReloadConfig {
  bool watch = false;  // reload when the contents of connectors_dir change
  std::chrono::milliseconds interval{2000};
};

struct PlacementConfig {
  bool rebalance = true;
  std::chrono::milliseconds rebalance_delay{30'000};
};

struct ClusterMember {
  std::string name{};
  std::string address{};  // host:port
};

struct ClusterConfig {
  std::string name{};
  std::string node{};                    // the name of one of `members`
  std::string secret{};                  // empty only if every address is a loopback address
  std::string previous_secret{};         // also accepted during a rotation; may be empty
  std::vector<ClusterMember> members{};  // 1, 3 or 5, in file order; names and addresses are unique
  std::string listen{};                  // host:port; defaults to this node's member address
};

struct MessageBusConfig {
  std::uint64_t replica_read_buffer_size = 32U << 10;  // 0 = unbuffered
};

struct KafkaListenerConfig {
  std::string name{};  // empty for the listener that [kafka_api] itself describes
  std::string address{};
  std::vector<std::string> advertised{};  // host:port of each cluster member, or of this node; empty where the client's own choice applies
  bool tls = false;
  bool accepts_login = false;    // with TLS, on loopback, or with allow_plaintext_login
  std::string anonymous_role{};  // empty: a login is required if there are API keys
};

struct KafkaApiConfig {
  std::vector<KafkaListenerConfig> listeners{};  // at least one
  bool auto_create_topics = true;
  std::uint32_t default_partitions = 1;
  std::uint32_t connections_max = 0;
  std::chrono::milliseconds offsets_retention{};
  std::optional<std::chrono::milliseconds> default_retention{};
};

struct DaemonConfig {
  std::filesystem::path file;                             // absolute path of sluice.toml
  std::filesystem::path data_dir;                         // required; relative paths are relative to the file
  std::filesystem::path runtime_dir;                      // empty: the place that the system gives
  std::filesystem::path connectors_dir = "connectors.d";  // absolute once loaded
  std::vector<std::filesystem::path> plugin_path;         // plugins.path: searched in order, before the built-in places
  std::filesystem::path plugin_python;                    // plugins.python; empty = python3 from PATH
  std::uint32_t shards = 0;                               // 0 = one per core, at most 16
  std::chrono::milliseconds shutdown_deadline{30'000};
  std::chrono::milliseconds plugin_probe_timeout{10'000};
  HttpConfig http;
  LogConfig log;
  RecoveryConfig recovery;
  ReloadConfig reload{};
  DefinitionsConfig definitions{};
  std::optional<ClusterConfig> cluster{};  // absent on a single node
  MessageBusConfig message_bus{};
  std::optional<KafkaConfig> kafka{};  // absent with the embedded log
  std::optional<KafkaApiConfig> kafka_api{};
  std::shared_ptr<const Tree> defaults;  // [defaults] as written, validated; laid below every connector file. Null if there is none.
  PlacementConfig placement{};
  std::filesystem::path secrets_key_file{};        // secrets.key_file; empty = secrets are stored in clear text
  SecretKeys secret_keys{};                        // from that file
  std::map<std::string, std::string> settings{};   // those that differ from their defaults, by path; holds secrets
  std::vector<std::filesystem::path> job_paths{};  // the files and directories of a job set; see jobs/job_set.hpp
};

}  // namespace sluice::config
