// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/group_peers.hpp"

namespace sluice::node {

vsr::Recovered FoundReplica::recovered() const {
  return {.view = record->view,
          .log_view = record->log_view,
          .commit = commit,
          .doubtful_to = std::max(record->doubtful_to, doubtful_to),
          .log_headers = headers,
          .record_headers = record->headers,
          .checkpoint = checkpoint,
          .gone_to = gone_to};
}

vsr::Replica FoundReplica::replica() const {
  if (!record) return {config, created_view};
  return {config, recovered()};
}

}  // namespace sluice::node
