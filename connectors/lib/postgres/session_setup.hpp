// SPDX-License-Identifier: Apache-2.0
// The settings of every PostgreSQL session. Other code changes a setting only for one transaction.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace sluice::postgres {

inline constexpr std::string_view kMirrorLockTimeout = "10s";

// What a session is used for. Every session starts with kCommon, and the other workloads add to it.
enum class Workload : std::uint8_t {
  kCommon,         // fixed text formats, and none of the timeouts or the read-only default of the database and the role
  kServerLimits,   // gives up that exemption
  kPolling,        // runs the user's queries again and again
  kSink,           // commits records
  kMirror,         // follows kSink
  kEnumTypes,      // a mirror's second session
  kAction,         // an action that reads or alters tables
  kLoad,           // stages and publishes a load
  kOrderedReads,   // follows kAction, for a comparison in chunks
  kLongRead,       // a replication stream or a one-time read
  kCatalog,        // follows kLongRead, for the session that a stream waits for
  kSnapshotChunks  // reads tables beside a stream
};

// The statements that apply the workload's settings on a server of this version.
[[nodiscard]] std::string session_setup(Workload workload, int server_version);

}  // namespace sluice::postgres
