// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>

#include "core/storage/io_queue.hpp"
#include "runtime/placement/kafka/scheduler.hpp"

namespace sluice::placement::kafka {

// Forwards API requests through Kafka, and adds GET /api/v1/cluster. Thread-safe.
class WorkersApi final : public ApiForwarder {
 public:
  WorkersApi(store::kafka::InternalTopics& internal, Scheduler& scheduler, http::Router& router);
  ~WorkersApi() override;

 private:
  [[nodiscard]] Overview overview() const override { return scheduler_.roster().overview(); }
  [[nodiscard]] Unavailable unavailable(const Overview& overview, const std::string& key) const override;
  [[nodiscard]] Result<http::Response> call_peer(const std::string& node, const ForwardedRequest& forwarded,
                                                 std::chrono::seconds timeout) override;
  [[nodiscard]] std::string backend_metrics(bool store_up) const override;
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
