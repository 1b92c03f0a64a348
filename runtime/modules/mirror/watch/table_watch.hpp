// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "runtime/app/daemon/service.hpp"
#include "runtime/modules/mirror/watch/sink_watch.hpp"
#include "runtime/modules/mirror/watch/verify_service.hpp"

namespace sluice::app {

// Finds the tables that this node's mirror sinks lack, and requests their snapshots or names them in the sink's status. It also drives
// their scheduled comparisons.
class TableWatch final : public Service {
 public:
  // A daemon's watch has a thread. A one-off job calls check() instead.
  explicit TableWatch(const ServiceContext& context)
      : supervisor_(context.supervisor), store_(context.store), is_one_off_(context.is_one_off) {}

  void add_routes(http::Api& /*api*/, http::Router& router) override { verify_.add_route(router); }
  [[nodiscard]] Result<std::uint16_t> start(http::Api& api, http::Router& router, const placement::Placer& placer) override;
  // Interrupts the calls to sources.
  void request_stop() override { stop_.request_stop(); }
  void stop() override;
  void watch(const pipeline::DesiredState& desired) override;
  void amend(pipeline::ConnectorStatus& status) const override;
  // Looks at each sink once.
  [[nodiscard]] std::string check() override;

 private:
  void run();

  const pipeline::Supervisor& supervisor_;
  const store::Store& store_;
  const bool is_one_off_;
  const placement::Placer* placer_ = nullptr;
  std::optional<SourceClient> sources_;
  std::map<std::string, SinkWatch> sinks_;  // only check() changes it
  std::stop_source stop_;
  VerifyService verify_{supervisor_, store_, stop_.get_token()};
  mutable std::mutex mutex_;  // guards the next three
  std::shared_ptr<const pipeline::DesiredState> desired_;
  Clock::Monotonic desired_at_{};
  std::map<std::string, std::vector<plugin::Condition>> conditions_;
  std::condition_variable_any changed_;
  std::thread thread_;
};

}  // namespace sluice::app
