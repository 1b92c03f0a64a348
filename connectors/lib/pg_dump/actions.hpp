// SPDX-License-Identifier: Apache-2.0
// The action `move`, which carries a schema between two PostgreSQL databases. docs/internals/mirror-cutover.md describes its arguments.
#pragma once

#include <set>
#include <string>

#include <sluice/connector/action.hpp>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::pg_dump {

inline constexpr Action kMove{"move", "Runs one stage of a move between PostgreSQL databases", ActionKind::kDetached, true};

// Gives a session at least 256 MiB for building indexes.
inline constexpr const char* kRaiseIndexMemory =
    "SELECT set_config(name, greatest(setting::int, 262144)::text, false) FROM pg_settings WHERE name = 'maintenance_work_mem'";

struct SourceFacts {
  std::set<Oid> tables = {};    // the captured ones
  std::set<Oid> deferred = {};  // those among them whose rows arrive only at the end
  std::string obstacle = {};    // why the target's tables cannot be like the source's
  std::string slot = {};        // empty for a one-time read
  std::string publication = {};
};

struct SinkFacts {
  std::string obstacle = {};
  std::string offsets_table = {};
  const postgres::ConnectionConfig* server = nullptr;  // for further connections
};

[[nodiscard]] std::string move_from(postgres::Connection& sql, const Context& context, const ActionRequest& request,
                                    const SourceFacts& source);
// Keeps the target's event triggers from recording Sluice's own statements, if the user may.
void silence_event_triggers(postgres::Connection& sql);
// Runs only SQL that the daemon has relayed from a source.
[[nodiscard]] std::string move_into(postgres::Connection& sql, const Context& context, const ActionRequest& request, const SinkFacts& sink);

}  // namespace sluice::pg_dump
