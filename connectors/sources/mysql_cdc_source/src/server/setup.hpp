// SPDX-License-Identifier: Apache-2.0
// What a server's administrator must or may change for a capture, with the statements that suit the kind of server.
#pragma once

#include "server/server.hpp"

namespace sluice::mysql_cdc {

struct Obstacles {
  std::vector<std::pair<std::string, std::string>> settings = {};  // variables, and the values that they need
  bool lacks_replication = false;
  bool lacks_select = false;
};

// Throws one ConnectorError that has every obstacle and its cure.
[[noreturn]] void throw_obstacles(Server& server, const Obstacles& obstacles);

// A finding that does not stop the capture.
struct Advice {
  std::string subject;
  Problem problem;
  Severity severity = Severity::kWarning;
};

// Looks at the retention, metadata and filters of the log, and at the server's own replication.
[[nodiscard]] std::vector<Advice> advice_on(Server& server);
[[nodiscard]] ReplicaHealth read_replica_health(Server& server);

}  // namespace sluice::mysql_cdc
