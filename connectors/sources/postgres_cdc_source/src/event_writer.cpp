// SPDX-License-Identifier: Apache-2.0
#include "event_writer.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "catalog/catalog.hpp"
#include "catalog/debezium_columns.hpp"
#include "connectors/lib/debezium/table_encoder.hpp"

namespace sluice::postgres {
namespace {

constexpr std::uint8_t kIndexesPerStamp = 2;
constexpr auto kDebeziumSource = std::to_array<debezium::SourceField>({{"string", "schema"},
                                                                       {"string", "table"},
                                                                       {"int64", "txId", true},
                                                                       {"int64", "lsn", true},
                                                                       {"int64", "xmin", true},
                                                                       {"string", "origin", true},
                                                                       {"int64", "origin_lsn", true}});

std::string notice_subject(const TableName& table) {
  return debezium::TableId{table.schema, table.name}.label();
}

void write_table_name(const TableName& table, JsonWriter& json) {
  json.key("schema").string(table.schema).key("table").string(table.name);
}

void write_xid(std::uint32_t xid, JsonWriter& json) {
  if (xid == 0) {
    json.raw_members(R"({"txId":null})");
  } else {
    cdc::write_number(R"("txId")", xid, json);
  }
}

// Debezium starts the sequence with the previous commit. This one orders the events in the same way, and is the same in a replay.
void append_sequence(const Stamp& stamp, std::string& out) {
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_array();
  for (const std::uint64_t lsn : {stamp.position.lsn, stamp.lsn}) {
    const fmt::format_int digits(lsn);
    json.string({digits.data(), digits.size()});
  }
  json.end_array();
}

template <typename Entry>
void trim_json_values(const std::string& column, std::vector<Entry>& entries) {
  for (Entry& entry : entries) {
    while (entry.column == column && entry.value.ends_with(" \"")) entry.value.erase(entry.value.size() - 2, 1);
  }
}

}  // namespace

void write_source_names(const CdcConfig& config, std::string_view database, const TableName& table, JsonWriter& json) {
  json.key("connector").string("postgresql").key("name").string(config.slot).key("db").string(database);
  write_table_name(table, json);
}

TableLayout layout_of(const TableDefinition& table, Connection& catalog) {
  std::vector<SourceColumn> columns;
  Numbers ids;
  for (std::size_t i = 0; i < table.columns.size(); ++i) {
    if (table.shape.excluded.contains(table.shape.columns[i])) continue;
    columns.push_back(table.columns[i]);
    ids.push_back(table.shape.columns[i]);
  }
  TableLayout layout{
      .name = table.name, .format = RowFormat(columns, catalog, table.types.get()), .column_ids = std::move(ids), .columns = columns};
  add_generated_columns(table, layout);
  return layout;
}

void add_generated_columns(const TableDefinition& table, TableLayout& layout) {
  const Numbers ids = layout.column_ids.value_or(Numbers());
  for (const auto& [number, expression] : table.generated) {
    const auto position = static_cast<std::size_t>(std::ranges::find(ids, number) - ids.begin());
    layout.generated.push_back(position < ids.size() ? layout.columns[position].name : expression.column);
    layout.expressions.emplace_back(expression).column = layout.generated.back();
  }
}

EventWriter::EventWriter(const CdcConfig& config, const Context& context, CdcState& state, cdc::Outbox<CdcState>& outbox,
                         Connection& catalog)
    : config_(config),
      context_(context),
      state_(state),
      catalog_(catalog),
      database_(PQdb(catalog.get())),
      emitter_(config, context,
               {.invalid_text_code = "postgres.invalid_text",
                .large_event_code = "postgres.large_event",
                .checks_text = holds_unchecked_text(catalog),
                .enqueue = [&outbox, &state](cdc::Event&& event) { outbox.push(std::move(event), state); }}) {}

cdc::EventTable& EventWriter::events_of(TableLayout& table) {
  if (table.events) return *table.events;
  const TableName& name = table.name;
  std::string source = cdc::json_text([&](JsonWriter& json) {
    json.begin_object();
    if (config_.is_debezium()) {
      write_table_name(name, json);
    } else {
      write_source_names(config_, database_, name, json);
    }
    json.end_object();
  });
  table.streamed_source =
      cdc::json_text([&](JsonWriter& json) { json.begin_object().raw_members(source).key("snapshot").string("false").end_object(); });
  table.events = std::make_shared<cdc::EventTable>(cdc::EventTable{.rows = table.format,
                                                                   .topic = config_.whole_transactions ? "" : name.topic(config_),
                                                                   .label = notice_subject(name),
                                                                   .on_refusal = std::bind_front(&EventWriter::report, this, name),
                                                                   .source = std::move(source)});
  return *table.events;
}

void EventWriter::prepare(TableLayout& table) {
  if (!config_.is_debezium()) return;
  const TableName& name = table.name;
  events_of(table).debezium = std::make_shared<debezium::TableEncoder>(
      config_,
      debezium::Table{.connector = "postgresql",
                      .source_fields = kDebeziumSource,
                      .database = database_,
                      .id = {name.schema, name.name},
                      .columns = debezium_columns(catalog_, name.oid, table.columns, table.column_ids),
                      // A new primary can reuse positions.
                      .generation = fmt::format("{}-{}", state_.capture->generation, state_.capture->fork)},
      std::bind_front(&EventWriter::note_loss, this, name.oid));
}

const cdc::EventTable& EventWriter::described(TableLayout& table, const Stamp& stamp) {
  cdc::EventTable& events = events_of(table);
  const Capture& capture = *state_.capture;
  if (events.is_described(capture.revision, stamp.atomic)) return events;
  const auto known = state_.table(table.name.oid);
  emitter_.describe(events, {.info = {.origin = capture.system_id + '/' + database_,
                                      .id = std::to_string(table.name.oid),
                                      .schema = table.name.schema,
                                      .name = table.name.name,
                                      .publication = config_.publication,
                                      .version = known ? static_cast<std::int64_t>(known->version) : 0,
                                      .has_column_ids = table.column_ids.has_value(),
                                      .column_ids = table.column_ids.value_or(Numbers()),
                                      .atomic = stamp.atomic,
                                      .fork = static_cast<std::int64_t>(capture.fork),
                                      .covered = known && known->step == TableState::Step::kWaiting && known->drops,
                                      .swapped = known && known->swapped,
                                      .generated = table.generated,
                                      .expressions = table.expressions},
                             .snapshot = known ? known->progress() : cdc::SnapshotProgress{.waiting = config_.snapshot},
                             .generation = capture.generation,
                             .revision = capture.revision});
  if (known && known->repeats) {
    auto destination = std::make_shared<cdc::Destination>(*events.destination);
    destination->headers.emplace_back(cdc::kRepeatHeader, "true");
    events.destination = std::move(destination);
  }
  return events;
}

cdc::Change EventWriter::change_of(TableLayout& table, char op, const Stamp& stamp, const cdc::RowImages& rows) {
  cdc::Change change{.op = op,
                     .rows = rows,
                     .is_snapshot = stamp.xid == 0,
                     .commit = static_cast<std::int64_t>(stamp.position.lsn),
                     .index = static_cast<std::int64_t>(stamp.position.index),
                     .time_us = stamp.time_us};
  const cdc::EventTable& events = events_of(table);
  if (!config_.is_debezium() && !change.is_snapshot && stamp.time_us >= 0) {
    numbers_ = {{{R"("txId")", stamp.xid}, {R"("ts_ms")", static_cast<std::uint64_t>(stamp.time_us / 1000)}, {R"("lsn")", stamp.lsn}}};
    change.numbers = numbers_;
    change.source = table.streamed_source;
    return change;
  }
  source_.clear();
  JsonWriter json(source_, JsonWriter::Text::kUnchecked);
  json.begin_object().raw_members(events.source);
  if (!config_.is_debezium()) json.raw_members(change.is_snapshot ? R"({"snapshot":"true"})" : R"({"snapshot":"false"})");
  write_xid(stamp.xid, json);
  if (!config_.is_debezium()) cdc::write_number(R"("ts_ms")", stamp.time_us / 1000, json);
  cdc::write_number(R"("lsn")", stamp.lsn, json);
  if (config_.is_debezium()) {
    json.raw_members(R"({"xmin":null,"origin":null,"origin_lsn":null})");
    sequence_.clear();
    append_sequence(stamp, sequence_);
    change.sequence = sequence_;
  }
  json.end_object();
  change.source = source_;
  return change;
}

bool EventWriter::learn_labels(TableLayout& table, const Tuple& row) {
  return config_.full_schema && !config_.is_debezium() && table.format.learn_labels(row, catalog_);
}

const Tuple* EventWriter::trimmed(TableLayout& table, const Tuple* row, Tuple& buffer) const {
  if (row == nullptr || !trims_padding()) return row;
  if (!table.trimmer) table.trimmer.emplace(table.format.columns());
  if (table.trimmer->empty()) return row;
  table.trimmer->trim(buffer = *row);
  return &buffer;
}

void EventWriter::emit(TableLayout& table, char op, const Stamp& stamp, cdc::RowImages rows) {
  rows.before = trimmed(table, rows.before, trimmed_before_);
  rows.after = trimmed(table, rows.after, trimmed_after_);
  for (const Tuple* const row : {rows.before, rows.after}) {
    if (row != nullptr && learn_labels(table, *row)) table.events.reset();
  }
  emitter_.row(described(table, stamp), change_of(table, op, stamp, rows));
}

void EventWriter::change(TableLayout& table, const pgoutput::Change& change, const Stamp& stamp) {
  using Kind = pgoutput::Change::Kind;
  using Old = pgoutput::Change::Old;
  const cdc::RowImages rows{.before = change.old == Old::kNone ? nullptr : &change.before,
                            .before_is_key = change.old == Old::kKey,
                            .after = change.kind == Kind::kDelete ? nullptr : &change.after};
  emit(table, change.kind == Kind::kDelete ? 'd' : change.kind == Kind::kInsert ? 'c' : 'u', stamp, rows);
}

void EventWriter::truncate(TableLayout& table, const Stamp& stamp) {
  const Oid oid = table.name.oid;
  const bool begins = stamp.xid == 0;
  if (!config_.emits_truncates()) {
    if (!begins) note_loss(oid, "", debezium::Loss::kTruncate);
    return;
  }
  const bool skipped = begins && state_.table(oid) && state_.table(oid)->unsent == TableState::Unsent::kLost;
  if (skipped) state_.update(oid, [](TableState& t) { t.unsent = TableState::Unsent::kInserts; });
  emitter_.truncate(described(table, stamp), change_of(table, 't', stamp, {}),
                    {.begins_snapshot = begins,
                     .captured_tables = state_.capture->tables.size(),
                     .slot = state_.capture->system_id + '/' + config_.slot,
                     .skipped = skipped});
}

void EventWriter::marker(TableLayout& table, cdc::Marker::Kind kind, const Stamp& stamp, cdc::Vacancy vacancy) {
  emitter_.marker(described(table, stamp),
                  {kind, static_cast<std::int64_t>(stamp.position.lsn), static_cast<std::int64_t>(stamp.position.index)}, stamp.time_us,
                  vacancy);
}

void EventWriter::bulk(TableLayout& table, cdc::BulkChange change, const Stamp& stamp) {
  for (const ColumnDescription& column : table.format.columns()) {
    if (!trims_padding() || !cdc::is_padded(column)) continue;
    trim_json_values(column.name, change.values);
    trim_json_values(column.name, change.terms);
  }
  emitter_.bulk(described(table, stamp), change, static_cast<std::int64_t>(stamp.position.lsn),
                static_cast<std::int64_t>(stamp.position.index), stamp.time_us);
}

// No transaction commits at an odd LSN. Each stamp takes two indexes, as a change does.
Stamp EventWriter::next_stamp() {
  const std::uint64_t lsn = state_.position.lsn;
  if (last_stamp_.lsn != lsn - 1) last_stamp_ = {.lsn = lsn - 1, .index = state_.capture->epoch << 32U};
  last_stamp_.index += kIndexesPerStamp;
  return {.position = last_stamp_, .lsn = lsn, .time_us = context_.wall_us()};
}

void EventWriter::row(TableLayout& table, const Tuple& stored, cdc::LastRow last) {
  const Tuple& row = *trimmed(table, &stored, trimmed_after_);
  if (learn_labels(table, row)) {
    end_rows();
    table.events.reset();
  }
  if (emitter_.extend_block(row)) {
    last_stamp_.index += kIndexesPerStamp;
    return;
  }
  const Stamp stamp = next_stamp();
  const cdc::EventTable& events = described(table, stamp);
  cdc::Change change = change_of(table, 'r', stamp, {.after = &row});
  change.last_row = last;
  if (!emitter_.begin_block(events, change, kIndexesPerStamp)) emitter_.row(events, change);
}

void EventWriter::end_snapshot(TableLayout& table) {
  if (emitter_.marks_end_of(state_.table(table.name.oid)->progress())) marker(table, cdc::Marker::Kind::kEnd, next_stamp());
}

void EventWriter::warn_of_skipped_rows(const TableName& table) {
  if (warned_.insert(table.oid).second) cdc::raise_notice_once(context_, cdc::Notice::kSkippedChanges, notice_subject(table));
}

// A mirror is right anyway, so the source warns only if its events are not meant for one.
void EventWriter::lose_unsent_rows(const TableName& table) {
  if (!config_.emits_markers()) return warn_of_skipped_rows(table);
  if (state_.table(table.oid)->unsent != TableState::Unsent::kLost)
    state_.update(table.oid, [](TableState& t) { t.unsent = TableState::Unsent::kLost; });
}

void EventWriter::note_dropped(const TableName& table) {
  if (config_.is_debezium()) state_.edit().dropped.report(context_, config_, notice_subject(table));
}

void EventWriter::note_loss(Oid table, const std::string& column, debezium::Loss loss) {
  const auto known = state_.table(table);
  if (config_.is_debezium() && known && known->losses.is_new(column, loss))
    state_.update(table, [&](TableState& t) { t.losses.add(column, loss); });
}

void EventWriter::report(const TableName& table, std::string code, std::string_view cause, std::string_view cure) {
  const auto known = state_.table(table.oid);
  if (!known || known->trouble) return;
  const Problem trouble = emitter_.incomplete(std::move(code), table.label(), known->name.label(), cause, cure);
  state_.update(table.oid, [&](TableState& t) {
    t.trouble = trouble;
    t.repeats = false;
  });
}

}  // namespace sluice::postgres
