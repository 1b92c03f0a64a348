// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace sluice::sql {

// Runs a statement and returns its first cell. Returns "" if it has no row, or if the server refuses it.
using Query = std::function<std::string(const std::string&)>;

enum class SessionState : std::uint8_t {
  kBusy,       // working, or waiting for a lock
  kIdle,       // waiting to read from its client or to write to it
  kStreaming,  // sending the server's log
  kGone,
  kUnknown,
};

// The server's side of a connection. The session holds a lock with a random name, because its id can belong to another client after a
// restart, on another server, or behind a pooler.
struct ServerSession {
  std::string owner;        // the connector and the server
  std::string state_query;  // returns "idle", "streaming", "gone" or "busy"; on another server, none of these words
  std::string kill_statement;

  bool operator==(const ServerSession&) const = default;
  [[nodiscard]] SessionState state(const Query& query) const;
  // Kills the session unless it is busy or unknown, in which case it returns false.
  bool end(const Query& query) const;
};

// A positive 63-bit number for the name of that lock.
[[nodiscard]] std::uint64_t new_session_token();

// Remembers a session whose connection is closed. Behind a stalled proxy, the server does not notice that, and the session keeps its locks
// and its replication slot. The list belongs to the process, so it outlasts a reopened connector, but not a restarted daemon.
void abandon(ServerSession session) noexcept;
[[nodiscard]] std::vector<ServerSession> abandoned_by(const std::string& owner);
// Kills the owner's abandoned sessions. A busy one is left for a later call, so that it can finish a migration.
void end_abandoned_sessions(const std::string& owner, const Query& query);

}  // namespace sluice::sql
