// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <future>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/pipeline/sink/pattern_watch.hpp"
#include "runtime/pipeline/sink/sink_writer.hpp"

namespace sluice::pipeline {

// The life cycle of one sink instance: claims its partitions, opens the plugin, runs the event loop, pauses and drains. Threads: as Worker.
class SinkWorker final : public Worker {
 public:
  explicit SinkWorker(WorkerContext context) : Worker(std::move(context)), session_(*this) {}

  // Feeds this connector its dead letters again: one, or all from where the last redrive ended. The result is their number; a broken
  // promise means that the session ended first. [any thread]
  [[nodiscard]] std::future<Result<std::uint64_t>> redrive(std::optional<Offset> only);

 private:
  Ending work(const std::shared_ptr<plugin::LoadedPlugin>& plugin) override;

  // Each returns an ending if the session cannot continue.
  [[nodiscard]] std::optional<Ending> start(const std::shared_ptr<plugin::LoadedPlugin>& plugin);
  [[nodiscard]] std::optional<Ending> check_promises();
  [[nodiscard]] std::optional<Ending> prepare_topics();
  [[nodiscard]] std::optional<Ending> open_instance(const std::shared_ptr<plugin::LoadedPlugin>& plugin);
  [[nodiscard]] std::optional<Ending> assign(std::vector<PartitionClaim> claims);
  void add_partition(PartitionClaim claim);
  [[nodiscard]] LaneOptions lane_options(std::string_view topic) const;

  // Without a partition there is nothing to do until the end.
  [[nodiscard]] Ending rest();
  [[nodiscard]] Ending serve();
  void run_action();
  void pause();
  void wind_down();

  [[nodiscard]] Result<std::uint64_t> begin_redrive(std::optional<Offset> only);
  void continue_redrive();
  void revoke_dead_letters(client::PartitionRef ref);
  void end_redrive();

  SinkSession session_;
  PatternWatch patterns_{session_};  // a change ends the session, and the next one claims the new topics
  plugin::ConnectorDescriptor descriptor_;
  std::shared_ptr<plugin::SinkInstance> instance_;
  SinkPartitions partitions_;           // during a redrive, the dead-letter partition is the last
  std::unique_ptr<SinkWriter> writer_;  // exists as long as instance_
};

}  // namespace sluice::pipeline
