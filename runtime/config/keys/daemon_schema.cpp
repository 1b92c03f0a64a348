// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/judges.hpp"
#include "runtime/config/keys/backend_schema.hpp"
#include "runtime/config/keys/cluster_schema.hpp"
#include "runtime/config/keys/definitions_schema.hpp"
#include "runtime/config/keys/foreign_api_schema.hpp"
#include "runtime/config/keys/http_schema.hpp"
#include "runtime/config/keys/kafka_api_schema.hpp"
#include "runtime/config/keys/registry_api_schema.hpp"
#include "runtime/config/schemas.hpp"

namespace sluice::config {
namespace {

Schema plugins_schema() {
  return {
      .name = "plugins",
      .kind = Kind::kTable,
      .description = "Plugin discovery.",
      .members = {
          {.name = "path",
           .kind = Kind::kArray,
           .description =
               "Directories searched in order for `<id>.so` and `<id>.py`, before the built-in plugin directories. Read at startup.",
           .default_toml = "[]",
           .minimum = 0,
           .maximum = 64,
           .members = {{.description = "A directory.", .judge = judge_not_empty}}},
          {.name = "python",
           .description = "Path of the interpreter for Python plugins that have no `.venv` beside them. Empty means `python3` from `PATH`.",
           .default_toml = "\"\""},
          {.name = "probe_timeout",
           .kind = Kind::kDuration,
           .description = "Timeout for the child process that inspects a plugin.",
           .default_toml = "\"10s\"",
           .minimum = 100,
           .maximum = 5 * kMinuteMs},
      }};
}

Schema log_schema() {
  return {.name = "log",
          .kind = Kind::kTable,
          .description = "Diagnostic logging, written to stderr.",
          .members = {
              {.name = "level",
               .kind = Kind::kString,
               .description = "Minimum log level.",
               .default_toml = "\"info\"",
               .choices = {"trace", "debug", "info", "warn", "error"}},
              {.name = "format",
               .kind = Kind::kString,
               .description = "Plain text, or one JSON object per line.",
               .default_toml = "\"text\"",
               .choices = {"text", "json"}},
          }};
}

Schema recovery_schema() {
  return {
      .name = "recovery",
      .kind = Kind::kTable,
      .description = "Checksum verification of stored data, at startup and in the background.",
      .members = {
          {.name = "verify",
           .kind = Kind::kString,
           .description = "`tail` verifies only unsealed segments at startup, which is fast, and leaves sealed segments to the background "
                          "scrub. `full` verifies every segment at startup and takes a partition offline if any of it is corrupt.",
           .default_toml = "\"tail\"",
           .choices = {"full", "tail"}},
          {.name = "scrub_rate",
           .kind = Kind::kSize,
           .description = "Bytes per second that the background scrub verifies, across all partitions. 0 disables the scrub; corruption is "
                          "then detected when records are read.",
           .default_toml = "\"16MiB\"",
           .minimum = 0,
           .maximum = 16LL << 30},
          {.name = "scrub_interval",
           .kind = Kind::kDuration,
           .description = "How often each sealed segment is verified again. Segments that were not verified at startup go first.",
           .default_toml = "\"7d\"",
           .minimum = kHourMs,
           .maximum = 365 * 24 * kHourMs},
      }};
}

Schema reload_schema() {
  return {.name = "reload",
          .kind = Kind::kTable,
          .description = "Automatic reload of connector files. SIGHUP and `sluice reload` work regardless of these settings.",
          .members = {
              {.name = "watch",
               .kind = Kind::kBool,
               .description = "Reload when a job file, or a plugin, certificate, schema or secret file that it names, has changed and then "
                              "stayed the same for one `interval`. An edit of `sluice.toml` alone reloads nothing.",
               .default_toml = "false"},
              {.name = "interval",
               .kind = Kind::kDuration,
               .description = "How often `connectors_dir` is checked for changes.",
               .default_toml = "\"2s\"",
               .minimum = 50,
               .maximum = kHourMs},
          }};
}

Schema placement_schema() {
  return {.name = "placement",
          .kind = Kind::kTable,
          .description = "Rebalancing of connectors among cluster nodes, or daemons on the Kafka back end. Use the same values on each.",
          .members = {
              {.name = "rebalance",
               .kind = Kind::kBool,
               .description = "Move connectors to a new or returning node, until it runs at most one fewer than any other node.",
               .default_toml = "true"},
              {.name = "rebalance_delay",
               .kind = Kind::kDuration,
               .description = "Wait after any node joins, leaves or returns before rebalancing. Up to 16 times longer for a flapping node.",
               .default_toml = "\"30s\"",
               .minimum = kSecondMs,
               .maximum = kHourMs},
          }};
}

Schema secrets_schema() {
  return {.name = "secrets",
          .kind = Kind::kTable,
          .description = "[Encryption](../guides/security.md#encrypt-stored-secrets) of secret state and stored definitions.",
          .members = {{.name = "key_file",
                       .description = "File with one key per line, as made by `openssl rand -base64 32`. The first key encrypts; the "
                                      "others only decrypt. Read at startup. Use the same keys on every node.",
                       .default_note = "no encryption",
                       .judge = judge_not_empty}}};
}

Schema defaults_schema() {
  return {.name = "defaults",
          .kind = Kind::kTable,
          .description = "Default settings for all connectors. A connector file overrides them key by key.",
          .members = {
              failure_schema(),
              batching_schema(),
              restart_schema(),
              {.name = "topic",
               .kind = Kind::kTable,
               .description = "Default options for topics that connectors create: the keys of `[[streams]]` except `stream` and `topic`.",
               .members = topic_members()}}};
}

}  // namespace

const Schema& daemon_schema() {
  static const Schema schema{
      .kind = Kind::kTable,
      .members = {
          {.name = "data_dir",
           .kind = Kind::kString,
           .description = "Directory for topics, offsets and connector state. Created if missing; locked while the daemon runs.",
           .is_required = true,
           .judge = judge_not_empty},
          {.name = "runtime_dir",
           .kind = Kind::kString,
           .description =
               "Directory on a tmpfs that records the last acknowledged write, so that offsets continue without a gap after the process is "
               "killed. Created if its parent exists. With systemd, set `RuntimeDirectory=` and `RuntimeDirectoryPreserve=restart`.",
           .default_note = "`$RUNTIME_DIRECTORY`, else `/dev/shm/sluice-<user id>`"},
          {.name = "connectors_dir",
           .kind = Kind::kString,
           .description = "Directory of job files and connector files: `*.toml`, except hidden ones. If a reload cannot read it, all "
                          "connectors keep running.",
           .default_toml = "\"connectors.d\"",
           .judge = judge_not_empty},
          {.name = "shards",
           .kind = Kind::kInteger,
           .description = "Number of threads that serve partitions. 0 means one per core, up to 16. The affinity mask and the cgroup quota "
                          "limit the cores.",
           .default_toml = "0",
           .minimum = 0,
           .maximum = 64},
          {.name = "shutdown_deadline",
           .kind = Kind::kDuration,
           .description = "Time allowed for all connectors to drain at shutdown.",
           .default_toml = "\"30s\"",
           .minimum = kSecondMs,
           .maximum = 60 * kMinuteMs},
          plugins_schema(),
          http_schema(),
          kafka_api_schema(),
          registry_api_schema(),
          connect_api_schema(),
          log_schema(),
          recovery_schema(),
          reload_schema(),
          definitions_schema(),
          secrets_schema(),
          backend_schema(),
          cluster_schema(),
          message_bus_schema(),
          placement_schema(),
          defaults_schema(),
          {.name = "connectors",
           .kind = Kind::kMap,
           .description = "Only as `SLUICE__CONNECTORS__<KEY>__…`.",
           .is_environment_only = true,
           .members = {{.kind = Kind::kAny}}},
      }};
  return schema;
}

}  // namespace sluice::config
