// SPDX-License-Identifier: Apache-2.0
#include "event_writer.hpp"

#include <fmt/format.h>

#include <sluice/utf8.hpp>

#include "catalog/catalog.hpp"
#include "connectors/lib/cdc/large_event.hpp"

namespace sluice::postgres {
namespace {

cdc::Phase phase_of(const TableState* table) {
  using Step = TableState::Step;
  if (table == nullptr || table->step == Step::kWaiting) return cdc::Phase::kPending;
  if (table->step != Step::kStreaming && table->reload) return cdc::Phase::kReload;
  return table->has_work() || table->trouble ? cdc::Phase::kSnapshot : cdc::Phase::kStreaming;
}

}  // namespace

TableLayout layout_of(const TableDefinition& table, Connection& catalog) {
  std::vector<SourceColumn> columns;
  Numbers ids;
  for (std::size_t i = 0; i < table.columns.size(); ++i) {
    if (table.shape.excluded.contains(table.shape.columns[i])) continue;
    columns.push_back(table.columns[i]);
    ids.push_back(table.shape.columns[i]);
  }
  return {.name = table.name, .format = RowFormat(columns, catalog), .column_ids = std::move(ids), .columns = columns};
}

EventWriter::EventWriter(const CdcConfig& config, const Context& context, CdcState& state, cdc::Outbox<CdcState>& outbox,
                         Connection& catalog)
    : config_(config),
      context_(context),
      state_(state),
      outbox_(outbox),
      catalog_(catalog),
      database_(PQdb(catalog.get())),
      checks_text_(holds_unchecked_text(catalog)),
      commits_(std::make_shared<cdc::Destination>(cdc::Destination{.route = {.partition = 0}})) {}

const std::shared_ptr<const cdc::Destination>& EventWriter::destination(TableLayout& table, bool atomic) {
  auto now = state_.table(table.name.oid);
  if (table.destination && table.destination_state == now && table.destination_atomic == atomic) return table.destination;
  const Capture& capture = *state_.capture;
  const cdc::TableInfo info{.connector = std::string(context_.connector_key()),
                            .origin = capture.system_id + '/' + database_,
                            .id = std::to_string(table.name.oid),
                            .schema = table.name.schema,
                            .name = table.name.name,
                            .publication = config_.publication,
                            .version = now ? static_cast<std::int64_t>(now->version) : 0,
                            .phase = now || config_.snapshot ? phase_of(now.get()) : cdc::Phase::kStreaming,
                            .has_column_ids = table.column_ids.has_value(),
                            .column_ids = table.column_ids.value_or(Numbers()),
                            .markers = config_.truncate_events,
                            .atomic = atomic,
                            .fork = static_cast<std::int64_t>(capture.fork),
                            .covered = now && now->step == TableState::Step::kWaiting && now->drops,
                            .marks_ends = now && now->is_being_read() ? now->marks_end : config_.marks_ends()};
  table.destination_state = std::move(now);
  table.destination_atomic = atomic;
  if (config_.is_debezium()) return table.destination = debezium::destination_of(config_, {table.name.schema, table.name.name}, info);
  table.source = fmt::format(R"("connector":"postgresql","name":{},"db":{},"schema":{},"table":{})", cdc::json_quote(config_.slot),
                             cdc::json_quote(database_), cdc::json_quote(table.name.schema), cdc::json_quote(table.name.name));
  // One partition, because truncates and key changes must stay in order with every other event of the table.
  return table.destination =
             std::make_shared<cdc::Destination>(cdc::Destination{.topic = config_.whole_transactions ? "" : table.name.topic(config_),
                                                                 .route = {.partition = 0},
                                                                 .headers = {{cdc::kColumnsHeader, table.format.header()},
                                                                             {cdc::kGenerationHeader, capture.generation},
                                                                             {cdc::kTableHeader, info.encode()}}});
}

cdc::Event EventWriter::event(TableLayout& table, char op, const Stamp& stamp, const cdc::RowImages& rows) {
  if (table.encoder) {
    cdc::Event out = debezium_event(table, op, stamp, rows);
    out.destination = destination(table, /*atomic=*/false);
    return out;
  }
  transaction_open_ = transaction_open_ || stamp.atomic;
  return cdc::make_event(destination(table, stamp.atomic), table.format, op, stamp.time_us, rows, [&](std::string& out) {
    out += table.source;
    if (stamp.xid == 0) {
      out += R"(,"snapshot":"true","txId":null)";
    } else {
      cdc::append_number(out, R"(,"snapshot":"false","txId":)", stamp.xid);
    }
    cdc::append_number(out, R"(,"ts_ms":)", stamp.time_us / 1000);
    cdc::append_number(out, R"(,"lsn":)", stamp.lsn);
    cdc::append_number(out, R"(,"commit_lsn":)", stamp.position.lsn);
    cdc::append_number(out, R"(,"index":)", stamp.position.index);
  });
}

void EventWriter::change(TableLayout& table, const pgoutput::Change& change, const Stamp& stamp) {
  using Kind = pgoutput::Change::Kind;
  using Old = pgoutput::Change::Old;
  cdc::RowImages rows{.before = change.old == Old::kNone ? nullptr : &change.before, .before_is_key = change.old == Old::kKey};
  if (change.kind == Kind::kDelete) return push_delete(table, event(table, 'd', stamp, rows));
  if (rows.before != nullptr && table.format.key(change.before) != table.format.key(change.after)) {
    Stamp earlier = stamp;
    --earlier.position.index;
    cdc::Event removal = event(table, 'd', earlier, rows);
    cdc::Event creation = event(table, 'c', stamp, {.after = &change.after});
    removal.headers.emplace_back(cdc::kNewKeyHeader, table.encoder ? table.encoder->key_header(change.after) : creation.key.value_or(""));
    creation.headers.emplace_back(cdc::kOldKeyHeader, table.encoder ? table.encoder->key_header(change.before) : removal.key.value_or(""));
    push_delete(table, std::move(removal));
    return push(table, std::move(creation));
  }
  rows.after = &change.after;
  push(table, event(table, change.kind == Kind::kInsert ? 'c' : 'u', stamp, rows));
}

void EventWriter::truncate(TableLayout& table, const Stamp& stamp) {
  if (!config_.emits_truncates()) {
    if (table.encoder && stamp.xid != 0) note_loss(table.name.oid, "", debezium::Loss::kTruncate);
    return;
  }
  cdc::Event out = event(table, 't', stamp, {});
  out.headers.emplace_back(kSlotHeader, state_.capture->system_id + '/' + config_.slot);
  if (stamp.xid == 0 && config_.emits_markers()) {
    out.headers.emplace_back(cdc::kMarkerHeader, cdc::Marker{.kind = cdc::Marker::Kind::kBegin}.encode());
    out.headers.emplace_back(cdc::kTableCountHeader, std::to_string(config_.whole_transactions ? state_.capture->tables.size() : 1));
  }
  if (const auto known = state_.table(table.name.oid); stamp.xid == 0 && known && known->unsent == TableState::Unsent::kLost) {
    out.headers.emplace_back("sluice.skipped", "true");
    state_.update(table.name.oid, [](TableState& t) { t.unsent = TableState::Unsent::kInserts; });
  }
  push(table, std::move(out));
  if (stamp.xid == 0)
    cdc::resolve_notice(context_, cdc::Notice::kDroppedTable, debezium::TableId{table.name.schema, table.name.name}.label());
}

void EventWriter::warn_of_skipped_rows(const TableName& table) {
  if (warned_.insert(table.oid).second)
    cdc::raise_notice_once(context_, cdc::Notice::kSkippedChanges, debezium::TableId{table.schema, table.name}.label());
}

// A mirror is right anyway, so the source warns only if its events are not meant for one.
void EventWriter::lose_unsent_rows(const TableName& table) {
  if (!config_.emits_markers()) return warn_of_skipped_rows(table);
  if (state_.table(table.oid)->unsent != TableState::Unsent::kLost)
    state_.update(table.oid, [](TableState& t) { t.unsent = TableState::Unsent::kLost; });
}

void EventWriter::commit() {
  if (!std::exchange(transaction_open_, false)) return;
  const cdc::Marker marker{.kind = cdc::Marker::Kind::kCommit, .commit = static_cast<std::int64_t>(state_.position.lsn)};
  outbox_.push({.destination = commits_, .headers = {{cdc::kMarkerHeader, marker.encode()}}}, state_);
}

void EventWriter::marker(TableLayout& table, cdc::Marker::Kind kind, const Stamp& stamp) {
  if (!config_.emits_markers()) return;
  transaction_open_ = transaction_open_ || stamp.atomic;
  const cdc::Marker marker{
      .kind = kind, .commit = static_cast<std::int64_t>(stamp.position.lsn), .index = static_cast<std::int64_t>(stamp.position.index)};
  outbox_.push(
      {.destination = destination(table, stamp.atomic), .timestamp_us = stamp.time_us, .headers = {{cdc::kMarkerHeader, marker.encode()}}},
      state_);
}

// No transaction commits at an odd LSN. Each stamp takes two indexes, as a change does.
Stamp EventWriter::next_stamp() {
  const std::uint64_t lsn = state_.position.lsn;
  if (last_stamp_.lsn != lsn - 1) last_stamp_ = {.lsn = lsn - 1, .index = state_.capture->epoch << 32U};
  last_stamp_.index += 2;
  return {.position = last_stamp_, .lsn = lsn, .time_us = context_.wall_us()};
}

void EventWriter::begin_snapshot(TableLayout& table) {
  truncate(table, next_stamp());
}

void EventWriter::row(TableLayout& table, const Tuple& row) {
  push(table, event(table, 'r', next_stamp(), {.after = &row}));
}

void EventWriter::absent_row(TableLayout& table, const Tuple& key) {
  push_delete(table, event(table, 'd', next_stamp(), {.before = &key, .before_is_key = true}));
}

void EventWriter::push_delete(const TableLayout& table, cdc::Event event) {
  cdc::Event tombstone{.destination = event.destination, .key = event.key, .timestamp_us = event.timestamp_us};
  if (table.encoder && event.headers.back().first == cdc::kNewKeyHeader) tombstone.headers = {event.headers.back()};
  push(table, std::move(event));
  if (config_.tombstones && tombstone.key) outbox_.push(std::move(tombstone), state_);
}

void EventWriter::push(const TableLayout& table, cdc::Event event) {
  if (checks_text_ && (!is_utf8(*event.payload) || (event.prefix && !is_utf8(*event.prefix)))) {
    return report(table.name, "postgres.invalid_text", cdc::row_name(event) + " has text that is not UTF-8",
                  "Correct the value or exclude its column.");
  }
  const auto refusal = cdc::fit_event(std::move(event), record_bytes_max_, config_,
                                      [this](cdc::Event&& record) { outbox_.push(std::move(record), state_); });
  if (refusal) report(table.name, "postgres.large_event", refusal->cause, refusal->cure);
}

void EventWriter::report(const TableName& table, std::string code, std::string_view cause, std::string_view cure) {
  const auto known = state_.table(table.oid);
  if (!known || known->trouble) return;
  const std::string command = cdc::snapshot_command(context_.connector_key(), known->name.label());
  state_.update(table.oid, [&](TableState& t) {
    t.trouble = {.code = std::move(code),
                 .text = fmt::format("copies of table {} are incomplete: {}", table.label(), cause),
                 .hint = cure.empty() ? fmt::format("Run {}.", command) : fmt::format("{} Then run {}.", cure, command)};
  });
}

}  // namespace sluice::postgres
