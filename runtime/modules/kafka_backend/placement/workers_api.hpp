// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>

#include "core/storage/io_queue.hpp"
#include "runtime/modules/kafka_backend/placement/scheduler.hpp"

namespace sluice::placement::kafka {

// Forwards API requests through Kafka, and adds GET /api/v1/cluster. Thread-safe.
class WorkersApi final : public ApiForwarder {
 public:
  WorkersApi(store::kafka::InternalTopics& internal, Scheduler& scheduler, http::Router& router, const store::Store& store);
  ~WorkersApi() override;

 private:
  [[nodiscard]] Overview overview() const override { return scheduler_.with_absent_pins(scheduler_.roster().overview()); }
  [[nodiscard]] Unavailable unavailable(const Overview& overview, const std::string& key) const override;
  [[nodiscard]] Result<http::Response> call_peer(const std::string& node, const ForwardedRequest& forwarded,
                                                 std::chrono::seconds timeout) override;
  [[nodiscard]] std::string backend_metrics(bool store_up) const override;
  // Workers have no feature level. One of release 0.1 responds with http.no_such_route.
  [[nodiscard]] Result<void> check_peers_support(std::string_view /*feature*/) const override { return {}; }
  [[nodiscard]] bool is_connected() const override { return connection_.check().has_value(); }
  [[nodiscard]] Result<void> move_from_here(const std::string& key, const std::string& node) override { return scheduler_.move(key, node); }
  [[nodiscard]] http::Response serve(const std::string& route, const http::Request& request) override;

  void receive(std::string_view message);
  void respond(const std::string& id, const std::string& call);
  [[nodiscard]] http::Response show_workers();

  store::kafka::InternalTopics& internal_;
  const store::kafka::Connection& connection_;
  Scheduler& scheduler_;
  std::mutex mutex_;  // guards pending_
  std::condition_variable responded_;
  std::map<std::string, std::optional<http::Response>> pending_;
  std::stop_source stop_;
  storage::IoThreads threads_{4};
};

}  // namespace sluice::placement::kafka
