// SPDX-License-Identifier: Apache-2.0
#include "cdc_source.hpp"

#include "snapshot/read_only_view.hpp"

namespace sluice::mysql_cdc {

void CdcSource::open(std::optional<std::string_view> state) {
  if (settings_.snapshot_only) {
    const auto view = [this] { return std::make_unique<ReadOnlyView>(settings_, context_); };
    return one_time_.emplace(settings_, context_, cdc::OneTimeRead::Database{"mysql", kActionDialect, view}).open(state);
  }
  context_.set_finished(false);
  if (state && !cdc::OneTimeState::decode(*state)) {
    progress_.state = State::decode(*state);
    progress_.state.edit().dropped = cdc::DroppedTables::restore(context_, settings_, *state);
    progress_.stored = progress_.resume = progress_.state;
  }
  progress_.caught_up = progress_.stored.at_rest;
  progress_.reads_again = settings_.debezium.snapshot_always;
  Session(settings_, context_, progress_, board_).inspect();
}

void CdcSource::connect() {
  session_ = std::make_unique<Session>(settings_, context_, progress_, board_);
  session_->start();
  draining_ = true;
}

void CdcSource::disconnect() {
  session_.reset();
  progress_.state = progress_.resume;
  draining_ = true;
}

void CdcSource::poll(const PollRequest& request, SourceWriter& writer) {
  if (one_time_) return one_time_->poll(request, writer);
  // Only Debezium's envelope needs the mark `at_rest`, to tell whether a failover can have left events behind.
  const bool marks_rest = settings_.is_debezium() && progress_.caught_up;
  if (request.draining) {
    if (marks_rest) progress_.outbox.drain(progress_.stored, writer);
    return;
  }
  if (progress_.finished && progress_.outbox.empty()) context_.set_finished(true);
  if (request.partitions > 1 && !session_ && !settings_.debezium.partition_by_key) {
    context_.set_condition({.code = "mysql.partitions",
                            .text = "change events are written only to partition 0, to keep each table in order",
                            .hint = "Remove `partitions` from [[streams]]."});
  }
  draining_ = draining_ && !progress_.outbox.empty();
  if (!draining_ && !progress_.finished && session_ && heartbeat_.take_turn()) return send_heartbeat(writer);
  try {
    if (!draining_ && !progress_.finished) session_ ? session_->fill(request, writer.takes_blocks()) : connect();
  } catch (const std::exception&) {
    disconnect();
    throw;
  }
  if (marks_rest) progress_.outbox.rest(progress_.stored, context_.monotonic_ns(), settings_.idle_interval / 10);
  progress_.outbox.send(writer);
}

void CdcSource::send_heartbeat(SourceWriter& writer) {
  const auto execute = [this](const std::string& statement) {
    mysql::ConnectionConfig config = static_cast<const mysql::ConnectionConfig&>(settings_);
    config.timeout = debezium::kHeartbeatQueryTimeout;
    Connection sql(config, context_);
    sql.query(statement);
    sql.query("COMMIT");
  };
  progress_.outbox.send_alone(heartbeat_.beat(execute), writer);
}

void CdcSource::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  if (one_time_) return one_time_->on_result(result);
  std::optional<State> stored = progress_.outbox.settle(result);
  if (!stored) return;
  progress_.stored = *std::move(stored);
  if (session_) session_->show_status();
  context_.wake();
}

std::string CdcSource::act(const ActionRequest& request) {
  const bool has_signals = request.name == debezium::kTopicSignals.name;
  const auto topic = has_signals ? debezium::TopicSignals::parse(settings_, request.arguments) : debezium::TopicSignals();
  if (has_signals && topic.cursor.empty())
    return debezium::TopicSignals::response(settings_, progress_.state.capture ? progress_.state.capture->signal_cursor : "");
  if (one_time_) return one_time_->act(request);
  try {
    // An action can arrive before the first poll.
    if (!session_ && progress_.outbox.empty()) connect();
    if (!session_) throw ConnectorError("mysql.connection", "the connector is reconnecting", {.hint = "Try again."});
    if (request.name == "snapshot" && std::exchange(progress_.finished, false)) context_.set_finished(false);
    context_.wake();
    if (has_signals) {
      for (const debezium::Signal& signal : topic.signals) session_->tracker().follow(signal);
      progress_.state.edit().signal_cursor = topic.cursor;
      progress_.checkpoint();
      return debezium::TopicSignals::response(settings_, topic.cursor);
    }
    return run_action(request, *session_, board_);
  } catch (const RecordError&) {
    throw;
  } catch (const std::exception&) {
    disconnect();
    throw;
  }
}

}  // namespace sluice::mysql_cdc
