// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stop_token>

#include "core/storage/io_queue.hpp"
#include "runtime/placement/cluster/coordinator.hpp"

namespace sluice::placement::cluster {

// Forwards API requests over the bus, and adds GET /api/v1/cluster. Thread-safe.
class ClusterApi final : public ApiForwarder {
 public:
  ClusterApi(node::Cluster& cluster, Coordinator& coordinator, http::Router& router, const store::Store& store);
  ~ClusterApi() override;

 private:
  [[nodiscard]] Overview overview() const override { return coordinator_.with_absent_pins(coordinator_.overview()); }
  [[nodiscard]] Unavailable unavailable(const Overview& overview, const std::string& key) const override;
  [[nodiscard]] Result<http::Response> call_peer(const std::string& node, const ForwardedRequest& forwarded,
                                                 std::chrono::seconds timeout) override;
  [[nodiscard]] std::string backend_metrics(bool store_up) const override;
  [[nodiscard]] Result<void> check_peers_support(std::string_view feature) const override;
  [[nodiscard]] bool is_connected() const override { return cluster_.status().has_quorum; }
  [[nodiscard]] Result<void> move_from_here(const std::string& key, const std::string& node) override {
    return coordinator_.move(key, node);
  }

  void receive(ByteVector call, node::PeerCalls::Respond respond);
  [[nodiscard]] http::Response show_cluster(const http::Request& request);

  node::Cluster& cluster_;
  Coordinator& coordinator_;
  std::stop_source stop_;
  storage::IoThreads workers_;
};

}  // namespace sluice::placement::cluster
