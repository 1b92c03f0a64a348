// SPDX-License-Identifier: Apache-2.0
#include "cdc_source.hpp"

#include <fmt/format.h>

#include "capture_actions.hpp"
#include "snapshot/read_only_view.hpp"

namespace sluice::postgres {

CdcSource::CdcSource(Config config, Context& context)
    : config_(std::move(config)),
      context_(context),
      lag_bytes_(context.gauge("slot_lag_bytes", "WAL bytes between the server's position and the last position stored in the log.")) {
  config_.set_default_names(context.connector_key());
}

void CdcSource::open(std::optional<std::string_view> state) {
  if (config_.snapshot_only) {
    const auto connect = [this] { return std::make_unique<ReadOnlyView>(config_, context_); };
    return one_time_.emplace(config_, context_, cdc::OneTimeRead::Database{"postgres", kActionDialect, connect}).open(state);
  }
  context_.set_finished(false);
  if (state && cdc::OneTimeState::decode(*state)) {
    state.reset();
    progress_.starts_over = true;
  }
  if (state) {
    progress_.state = CdcState::decode(*state, progress_.latest);
    progress_.state.edit().dropped = cdc::DroppedTables::restore(context_, config_, *state);
  }
  if (state && progress_.state.capture->slot != config_.slot) {
    context_.log(LogLevel::kWarn,
                 fmt::format("starting over with slot {}; unless another job reads the old slot {}, drop it to release its WAL",
                             config_.slot, progress_.state.capture->slot));
    progress_.signal_cursor = progress_.state.capture->signal_cursor;
    progress_.latest = {};
    progress_.state = progress_.stored;
    progress_.starts_over = true;
  }
  progress_.stored = progress_.state;
  progress_.caught_up = progress_.stored.at_rest;
  progress_.reads_again = config_.debezium.snapshot_always;
  check_server();
}

// Changes nothing on the server, since `doctor` runs it.
void CdcSource::check_server() {
  auto server = std::make_unique<SlotConnection>(config_, context_);
  server->slot.check(progress_.state);
  Catalog catalog(config_, server->sql);
  const Observation observation = catalog.observe(progress_.state);
  if (!progress_.state.capture) catalog.require_usable(observation);
  status_.show({.observation = observation, .state = progress_.state, .stored = progress_.stored});
  checked_.keep(std::move(server));
}

void CdcSource::start_session() {
  std::unique_ptr<SlotConnection> server = checked_.take();
  if (!server) server = std::make_unique<SlotConnection>(config_, context_);
  session_ = std::make_unique<CaptureSession>(config_, context_, progress_, status_, std::move(server));
  draining_ = true;
}

void CdcSource::poll(const PollRequest& request, SourceWriter& writer) {
  if (one_time_) return one_time_->poll(request, writer);
  // Only Debezium's envelope needs the mark `at_rest`, to tell whether a failover can have left events behind.
  const bool marks_rest = config_.is_debezium() && progress_.caught_up;
  if (request.draining) {
    if (marks_rest) progress_.outbox.drain(progress_.stored, writer);
    return;
  }
  if (progress_.finished && progress_.outbox.empty()) context_.set_finished(true);
  if (request.partitions > 1 && !session_ && !config_.debezium.partition_by_key) {
    context_.set_condition({.code = "postgres.partitions",
                            .text = "change events are written only to partition 0, to keep each table in order",
                            .hint = "Remove `partitions` from [[streams]]."});
  }
  draining_ = draining_ && !progress_.outbox.empty();
  const bool reads = !draining_ && !progress_.finished;
  if (reads && session_ && heartbeat_.take_turn()) return send_heartbeat(writer);
  try {
    if (reads && !session_) {
      start_session();
    } else if (reads) {
      session_->fill(request, writer.takes_blocks());
      lag_bytes_.set(static_cast<double>(session_->lag_bytes()));
    }
  } catch (const OutcomeError&) {
    disconnect();
    throw;
  }
  if (marks_rest) progress_.outbox.rest(progress_.stored, context_.monotonic_ns(), config_.idle_interval / 10);
  progress_.outbox.send(writer, &request);
}

void CdcSource::send_heartbeat(SourceWriter& writer) {
  const auto execute = [this](const std::string& statement) {
    Connection sql(config_, context_);
    sql.query(fmt::format("SET statement_timeout = {}", debezium::kHeartbeatQueryTimeout.count()));
    sql.query(statement);
  };
  progress_.outbox.send_alone(heartbeat_.beat(execute), writer);
}

void CdcSource::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  if (one_time_) return one_time_->on_result(result);
  std::optional<CdcState> stored = progress_.outbox.settle(result);
  if (!stored) return;
  progress_.stored = *std::move(stored);
  std::erase_if(progress_.latest.requests, [&](const auto& request) { return request.second <= progress_.stored.capture->revision; });
  if (session_) session_->on_stored();
  context_.wake();
}

std::string CdcSource::act(const ActionRequest& request) {
  const bool has_signals = request.name == debezium::kTopicSignals.name;
  const auto topic = has_signals ? debezium::TopicSignals::parse(config_, request.arguments) : debezium::TopicSignals();
  if (has_signals && topic.cursor.empty())
    return debezium::TopicSignals::response(config_,
                                            progress_.state.capture ? progress_.state.capture->signal_cursor : progress_.signal_cursor);
  if (one_time_) return one_time_->act(request);
  try {
    // An action can arrive before the first poll.
    if (!session_ && progress_.outbox.empty()) start_session();
    if (!session_) throw ConnectorError("postgres.connection", "the connector is reconnecting", {.hint = "Try again."});
    if (request.name == "snapshot" && std::exchange(progress_.finished, false)) context_.set_finished(false);
    context_.wake();
    if (has_signals) {
      for (const debezium::Signal& signal : topic.signals) session_->tracker().follow(signal);
      progress_.state.edit().signal_cursor = topic.cursor;
      progress_.outbox.checkpoint(progress_.state);
      return debezium::TopicSignals::response(config_, topic.cursor);
    }
    return run_action(request, {.config = config_, .progress = progress_, .session = *session_, .status = status_});
  } catch (const ConnectorError&) {
    disconnect();
    throw;
  }
}

// An open stream that confirms nothing would keep the server from shutting down. But a slow sink pauses the source again and again, and a
// read that cannot resume would then never end.
void CdcSource::pause() {
  checked_.reset();
  if (session_ && !session_->reads_keyless_table()) disconnect();
}

void CdcSource::disconnect() {
  checked_.reset();
  session_.reset();
  draining_ = true;
  context_.clear_condition("postgres.snapshot");
}

}  // namespace sluice::postgres
