// SPDX-License-Identifier: Apache-2.0
#include "event_writer.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <sluice/topic_name.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/cdc/large_event.hpp"
#include "connectors/lib/cdc/row_json.hpp"
#include "debezium_format.hpp"

namespace sluice::mysql_cdc {

struct EventFormat {
  cdc::RowJson rows;
  std::string source;  // the constant members of the event's "source"
  // For one revision of the capture.
  std::shared_ptr<const cdc::Destination> destination = {};
  std::shared_ptr<const TableState> state = {};
  std::uint64_t revision = 0;
  bool atomic = false;
};

namespace {

cdc::Phase phase_of(const TableState& table) {
  if (table.step == Step::kWaiting) return cdc::Phase::kPending;
  if (table.step == Step::kReading && table.reload) return cdc::Phase::kReload;
  return table.has_work() || table.trouble ? cdc::Phase::kSnapshot : cdc::Phase::kStreaming;
}

}  // namespace

std::string EventWriter::topic(const TableName& name) const {
  if (parts_.settings.whole_transactions) return "";
  if (parts_.settings.is_debezium()) return debezium::topic_of(parts_.settings, {name.database, name.table});
  // Quoting keeps `a.b`.c apart from a.`b.c`.
  const std::string database = name.database.find('.') == std::string::npos ? name.database : quote_name(name.database);
  return to_topic_name(fmt::format("{}{}.{}", parts_.settings.topic_prefix, database, name.table));
}

cdc::TableInfo EventWriter::table_info(const Layout& table, const TableState& known, bool atomic) const {
  std::string databases;
  for (const std::string& server : parts_.server.identities()) databases += fmt::format("[{}/{}]", server, table.name.database);
  return {.connector = std::string(parts_.context.connector_key()),
          .origin = state_.capture->origin,
          .id = std::to_string(known.id),
          .schema = parts_.selection.schema(table.name),
          .name = table.name.table,
          .publication = std::move(databases),
          .version = known.version,
          .phase = phase_of(known),
          .has_column_ids = !table.ids.empty() && !known.untraced,
          .column_ids = table.ids,
          .markers = parts_.settings.truncate_events,
          .atomic = atomic,
          .fork = state_.capture->fork,
          .covered = known.awaits_first_snapshot() && table.key.empty() && parts_.settings.emits_truncates(),
          .marks_ends = known.step == Step::kReading ? known.marks_end : parts_.settings.marks_ends()};
}

const EventFormat& EventWriter::format(Layout& table, bool atomic) {
  if (!table.format) {
    const std::string schema = parts_.selection.schema(table.name);
    table.format = std::make_shared<EventFormat>(EventFormat{
        cdc::RowJson(table.header()),
        fmt::format(R"("connector":"mysql","name":{},"db":{},{}"table":{})", cdc::json_quote(parts_.context.connector_key()),
                    cdc::json_quote(table.name.database), schema.empty() ? "" : fmt::format(R"("schema":{},)", cdc::json_quote(schema)),
                    cdc::json_quote(table.name.table))});
  }
  EventFormat& cached = *table.format;
  const bool same_kind = std::exchange(cached.atomic, atomic) == atomic;
  if (std::exchange(cached.revision, state_.capture->revision) == state_.capture->revision && same_kind) return cached;
  const auto known = state_.capture->tables.at(table.name);
  if (std::exchange(cached.state, known) == known && same_kind) return cached;
  if (parts_.settings.is_debezium()) {
    cached.destination =
        debezium::destination_of(parts_.settings, {table.name.database, table.name.table}, table_info(table, *known, atomic));
    return cached;
  }
  // One partition, because truncates and key changes must stay in order with every other event of the table.
  cached.destination =
      std::make_shared<cdc::Destination>(cdc::Destination{.topic = topic(table.name),
                                                          .route = {.partition = 0},
                                                          .headers = {{cdc::kColumnsHeader, cached.rows.header()},
                                                                      {cdc::kGenerationHeader, state_.capture->generation},
                                                                      {cdc::kTableHeader, table_info(table, *known, atomic).encode()}}});
  return cached;
}

cdc::Event EventWriter::event(Layout& table, char op, const Stamp& stamp, const cdc::RowImages& rows) {
  if (parts_.settings.is_debezium()) {
    if (!table.debezium) table.debezium = std::make_shared<DebeziumFormat>(parts_, table);
    cdc::Event out = table.debezium->event(op, stamp, rows);
    out.destination = format(table, /*atomic=*/false).destination;
    return out;
  }
  transaction_open_ = transaction_open_ || stamp.atomic;
  const EventFormat& cached = format(table, stamp.atomic);
  return cdc::make_event(cached.destination, cached.rows, op, stamp.time_us, rows, [&](std::string& out) {
    out += cached.source;
    if (stamp.gtid.empty()) {
      out += R"(,"snapshot":"true","gtid":null)";
    } else {
      out.append(R"(,"snapshot":"false","gtid":")").append(stamp.gtid).push_back('"');
    }
    cdc::append_number(out, R"(,"ts_ms":)", stamp.time_us / 1000);
    cdc::append_number(out, R"(,"commit_lsn":)", stamp.commit);
    cdc::append_number(out, R"(,"index":)", stamp.index);
  });
}

void EventWriter::change(Layout& table, const cdc::Tuple* before, const cdc::Tuple* after, const Stamp& stamp) {
  if (after == nullptr) return push_delete(table, event(table, 'd', stamp, {.before = before}));
  if (before == nullptr || std::ranges::all_of(table.key, [&](std::size_t i) { return (*before)[i] == (*after)[i]; })) {
    return push(table, event(table, before == nullptr ? 'c' : 'u', stamp, {.before = before, .after = after}));
  }
  Stamp earlier = stamp;
  --earlier.index;
  cdc::Event removal = event(table, 'd', earlier, {.before = before});
  cdc::Event creation = event(table, 'c', stamp, {.after = after});
  removal.headers.emplace_back(cdc::kNewKeyHeader,
                               table.debezium ? table.debezium->encoder().key_header(*after) : creation.key.value_or(""));
  creation.headers.emplace_back(cdc::kOldKeyHeader,
                                table.debezium ? table.debezium->encoder().key_header(*before) : removal.key.value_or(""));
  push_delete(table, std::move(removal));
  push(table, std::move(creation));
}

void EventWriter::truncate(Layout& table, const Stamp& stamp, bool begins_snapshot) {
  if (!parts_.settings.emits_truncates()) {
    if (parts_.settings.is_debezium() && !begins_snapshot) note_loss(state_, table.name, "", debezium::Loss::kTruncate);
    return;
  }
  cdc::Event out = event(table, 't', stamp, {});
  if (begins_snapshot && parts_.settings.emits_markers()) {
    out.headers.emplace_back(cdc::kMarkerHeader, cdc::Marker{.kind = cdc::Marker::Kind::kBegin}.encode());
    out.headers.emplace_back(cdc::kTableCountHeader,
                             std::to_string(parts_.settings.whole_transactions ? state_.capture->tables.size() : 1));
  }
  push(table, std::move(out));
  if (begins_snapshot) forget_dropped(parts_, table.name);
}

void EventWriter::marker(Layout& table, cdc::Marker::Kind kind, const Stamp& stamp) {
  if (!parts_.settings.emits_markers()) return;
  transaction_open_ = transaction_open_ || stamp.atomic;
  enqueue({.destination = format(table, stamp.atomic).destination,
           .timestamp_us = stamp.time_us,
           .headers = {{cdc::kMarkerHeader, cdc::Marker{kind, stamp.commit, stamp.index}.encode()}}});
}

void EventWriter::commit(const Stamp& stamp) {
  if (!std::exchange(transaction_open_, false)) return;
  enqueue({.destination = commits_, .headers = {{cdc::kMarkerHeader, cdc::Marker{cdc::Marker::Kind::kCommit, stamp.commit}.encode()}}});
}

Stamp EventWriter::next_stamp() {
  constexpr std::int64_t kIndexesPerEpoch = std::int64_t{1} << 34U;
  const std::int64_t commit = state_.position->commit + 1;
  if (last_stamp_.commit != commit) last_stamp_ = {.commit = commit, .index = state_.capture->epoch * kIndexesPerEpoch};
  ++last_stamp_.index;
  last_stamp_.time_us = parts_.context.wall_us();
  return last_stamp_;
}

void EventWriter::row(Layout& table, const cdc::Tuple& row) {
  push(table, event(table, 'r', next_stamp(), {.after = &row}));
}

void EventWriter::absent_row(Layout& table, const cdc::Tuple& key) {
  push_delete(table, event(table, 'd', next_stamp(), {.before = &key, .before_is_key = true}));
}

void EventWriter::push_delete(const Layout& table, cdc::Event event) {
  cdc::Event tombstone{.destination = event.destination, .key = event.key, .timestamp_us = event.timestamp_us};
  if (table.debezium && event.headers.back().first == cdc::kNewKeyHeader) tombstone.headers = {event.headers.back()};
  push(table, std::move(event));
  if (parts_.settings.tombstones && tombstone.key) enqueue(std::move(tombstone));
}

void EventWriter::push(const Layout& table, cdc::Event event) {
  // The server accepts surrogates in UTF-8.
  if (!is_utf8(*event.payload))
    return report(table.name, "mysql.invalid_text", cdc::row_name(event) + " has text that is not UTF-8",
                  "Correct the value or exclude its column.");
  const auto refusal =
      cdc::fit_event(std::move(event), record_bytes_max_, parts_.settings, [this](cdc::Event&& record) { enqueue(std::move(record)); });
  if (refusal) report(table.name, "mysql.large_event", refusal->cause, refusal->cure);
}

void EventWriter::report(const TableName& table, std::string code, std::string_view cause, std::string_view cure) {
  const auto known = state_.table(table);
  if (!known || known->trouble) return;
  const std::string label = parts_.selection.label(table);
  const std::string command = cdc::snapshot_command(parts_.context.connector_key(), label);
  state_.update(table, [&](TableState& t) {
    t.trouble = {.code = std::move(code),
                 .text = fmt::format("copies of table {} are incomplete: {}", label, cause),
                 .hint = cure.empty() ? fmt::format("Run {}.", command) : fmt::format("{} Then run {}.", cure, command)};
  });
}

}  // namespace sluice::mysql_cdc
