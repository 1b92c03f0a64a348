// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <set>

#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/placement/api_forwarder.hpp"

namespace sluice::placement {

// Decides which connectors this node runs, and makes the supervisor run them. This class is the placer of a standalone node, which
// runs all of them. Thread-safe.
class Placer {
 public:
  explicit Placer(pipeline::Supervisor& supervisor) : supervisor_(supervisor) {}
  virtual ~Placer() = default;

  // Takes this node's connector files. The result describes the files, whichever node runs their connectors. Calls must not overlap.
  virtual std::vector<pipeline::Change> apply(const pipeline::DesiredState& loaded, bool dry_run) {
    return dry_run ? supervisor_.plan(loaded) : supervisor_.reconcile(loaded);
  }
  [[nodiscard]] virtual bool has_peers() const { return false; }
  // The name of a reachable node that has a connector file with this key.
  [[nodiscard]] virtual std::optional<std::string> node_with_file(const std::string& /*key*/) { return std::nullopt; }
  // The connectors that their owner runs with other settings than this node has.
  [[nodiscard]] virtual std::set<std::string> conflicting_connectors() { return {}; }
  // The sinks of all nodes, on a back end that has retention holds. Must not block.
  [[nodiscard]] virtual std::vector<pipeline::KnownSink> peer_sinks() const { return {}; }
  // Adds what an idle connector cannot see, such as an outage. Must not block.
  virtual void amend(pipeline::ConnectorStatus& /*status*/) const {}
  // Makes `router` serve all nodes, and adds GET /api/v1/cluster. The result may be null, and must not outlive this object.
  [[nodiscard]] virtual std::unique_ptr<ApiForwarder> forward_api(http::Router& /*router*/, const store::Store& /*store*/) {
    return nullptr;
  }

  // Shutdown calls these in order. request_stop() ends claiming and reconciling, before the supervisor stops. leave() hands the
  // connectors over, after it has stopped. join() waits for a round in progress, after the log has closed.
  virtual void request_stop() {}
  virtual void leave() {}
  virtual void join() {}

 protected:
  [[nodiscard]] pipeline::Supervisor& supervisor() const { return supervisor_; }

 private:
  pipeline::Supervisor& supervisor_;
};

}  // namespace sluice::placement
