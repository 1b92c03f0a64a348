// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <optional>

#include <sluice/plugin.hpp>

#include "connectors/lib/debezium/heartbeat.hpp"
#include "connectors/lib/debezium/signals.hpp"
#include "deployment.hpp"
#include "records.hpp"
#include "tables/table_source.hpp"

namespace sluice::mongodb_source {

// Copies collections and follows a change stream. It reads the next batch only when the log has all of the previous one, so a new cursor
// can always start at `position_`. The envelope `sluice` is left to a TableSource.
class MongodbSource final : public Source {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "mongodb_source",
                                          .summary = "Reads a MongoDB change stream.",
                                          .max_batches_in_flight = 2,
                                          .bulk = true,
                                          .can_wait = true,
                                          .drains = true,
                                          .records = {.kind = RecordKind::kObjects}};
  static constexpr auto kActions = TableSource::actions_with(debezium::kTopicSignals);

  MongodbSource(Config settings, Context& context) : settings_(std::move(settings)), context_(context) {}

  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) override;
  std::string act(const ActionRequest& request);
  static std::string act_detached(const Config& settings, Context& context, const ActionRequest& request) {
    return TableSource::act_detached(settings, context, request);
  }

 private:
  using Advance = std::function<void(Position&)>;
  // A record to emit, or a change of the position that holds once the earlier records are in the log.
  struct Step {
    OutputRecord record{};
    Advance advance{};
  };

  // Connects if necessary, and disconnects if `work` fails.
  void with_server(const std::function<void()>& work);
  void connect();
  void start();
  void read();
  void read_copy();
  void read_changes();
  [[nodiscard]] bool queue_heartbeat();
  void queue_records(const BsonValue& event, bool ends_copy = false);
  void queue(Advance advance) { steps_.push_back({.advance = std::move(advance)}); }
  void queue_landmarks(Landmarks landmarks);
  void queue_copies(const std::vector<debezium::Signal>& signals);
  [[nodiscard]] std::vector<debezium::Signal> signals_in(const BsonValue& event) const;

  const Config settings_;
  Context& context_;
  const cdc::CaptureSettings capture_ = settings_.capture();
  debezium::Heartbeat heartbeat_{capture_, context_};
  std::optional<TableSource> tables_;
  std::optional<Deployment> server_;
  std::optional<Cursor> changes_;
  std::optional<Cursor> copy_;
  std::string held_event_;  // of `copy_`, until the next batch shows whether it is the last one
  std::deque<Step> steps_;
  Position position_;           // before `steps_`
  std::size_t sent_steps_ = 0;  // of the batch in flight
  Position sent_position_;
  bool awaits_result_ = false;
  std::int64_t opened_at_ = 0;  // cluster time
  bool is_idle_ = false;
  std::uint64_t checkpoint_due_ns_ = 0;
  std::string heartbeat_token_;
};

}  // namespace sluice::mongodb_source
