// SPDX-License-Identifier: Apache-2.0
#include "event_writer.hpp"

#include <fmt/format.h>
#include <sluice/topic_name.hpp>

#include "debezium_format.hpp"

namespace sluice::mysql_cdc {

std::string topic_of(const Settings& settings, const TableName& name) {
  if (settings.whole_transactions) return "";
  if (settings.is_debezium()) return debezium::topic_of(settings, {name.database, name.table});
  // Quoting keeps `a.b`.c apart from a.`b.c`.
  const std::string database = name.database.find('.') == std::string::npos ? name.database : quote_name(name.database);
  return to_topic_name(fmt::format("{}{}.{}", settings.topic_prefix, database, name.table));
}

std::string publication_of(const Server& server, const TableName& name) {
  std::string databases;
  for (const std::string& identity : server.identities()) databases += fmt::format("[{}/{}]", identity, name.database);
  return databases;
}

void write_source_names(const Context& context, const Selection& selection, const TableName& name, JsonWriter& json) {
  json.key("connector").string("mysql").key("name").string(context.connector_key()).key("db").string(name.database);
  if (const std::string schema = selection.schema(name); !schema.empty()) json.key("schema").string(schema);
  json.key("table").string(name.table);
}

// The text is checked because the server accepts surrogates in UTF-8.
EventWriter::EventWriter(const CaptureParts& parts)
    : parts_(parts),
      state_(parts.progress.state),
      emitter_(parts.settings, parts.context,
               {.invalid_text_code = "mysql.invalid_text",
                .large_event_code = "mysql.large_event",
                .checks_text = true,
                .enqueue = [&progress = parts.progress](cdc::Event&& event) { progress.outbox.push(std::move(event), progress.resume); }}) {
}

cdc::EventTable& EventWriter::events_of(Layout& table) {
  if (table.events) return *table.events;
  const TableName& name = table.name;
  std::string source = cdc::json_text([&](JsonWriter& json) {
    json.begin_object();
    if (parts_.settings.is_debezium()) {
      json.key("table").string(name.table);
    } else {
      write_source_names(parts_.context, parts_.selection, name, json);
    }
    json.end_object();
  });
  table.events = std::make_shared<cdc::EventTable>(cdc::EventTable{.rows = table.row_format(),
                                                                   .topic = topic(name),
                                                                   .label = debezium::TableId{name.database, name.table}.label(),
                                                                   .on_refusal = std::bind_front(&EventWriter::report, this, name),
                                                                   .source = std::move(source)});
  return *table.events;
}

const cdc::EventTable& EventWriter::described(Layout& table, const Stamp& stamp) {
  cdc::EventTable& events = events_of(table);
  const Capture& capture = *state_.capture;
  if (events.is_described(capture.revision, stamp.atomic)) return events;
  const TableState& known = *capture.tables.at(table.name);
  std::vector<cdc::Expression> expressions;
  for (const Column& column : table.columns) {
    if (column.expression_digest != 0) expressions.push_back({.column = column.name, .digest = column.expression_digest});
  }
  emitter_.describe(events, {.info = {.origin = capture.origin,
                                      .id = std::to_string(known.id),
                                      .schema = parts_.selection.schema(table.name),
                                      .name = table.name.table,
                                      .publication = publication_of(parts_.server, table.name),
                                      .version = known.version,
                                      .has_column_ids = !table.ids.empty() && !known.untraced,
                                      .column_ids = table.ids,
                                      .atomic = stamp.atomic,
                                      .fork = capture.fork,
                                      .covered = known.awaits_first_snapshot() && table.key.empty() && parts_.settings.emits_truncates(),
                                      .swapped = !known.renamed_from.table.empty() && capture.tables.contains(known.renamed_from),
                                      .expressions = std::move(expressions)},
                             .snapshot = known.progress(),
                             .generation = capture.generation,
                             .revision = capture.revision});
  return events;
}

cdc::Change EventWriter::change_of(Layout& table, char op, const Stamp& stamp, const cdc::RowImages& rows) {
  cdc::EventTable& events = events_of(table);
  const bool is_snapshot = stamp.file.empty();
  source_.clear();
  JsonWriter json(source_, JsonWriter::Text::kUnchecked);
  json.begin_object().raw_members(events.source);
  if (parts_.settings.is_debezium()) {
    if (!events.debezium) events.debezium = debezium_encoder(parts_, table);
    write_debezium_source(stamp, state_.position->last, json);
  } else {
    if (is_snapshot) {
      json.raw_members(R"({"snapshot":"true","gtid":null})");
    } else if (stamp.gtid.empty()) {
      json.raw_members(R"({"snapshot":"false","gtid":null})");
    } else {
      json.raw_members(R"({"snapshot":"false"})").raw_key(R"("gtid")").string(stamp.gtid);
    }
    cdc::write_number(R"("ts_ms")", stamp.time_us / 1000, json);
  }
  json.end_object();
  return {.op = op,
          .rows = rows,
          .is_snapshot = is_snapshot,
          .commit = stamp.commit,
          .index = stamp.index,
          .time_us = stamp.time_us,
          .source = source_};
}

void EventWriter::emit(Layout& table, char op, const Stamp& stamp, const cdc::RowImages& rows, cdc::LastRow last) {
  if (table.filled_revision != state_.capture->revision) {
    if (state_.table(table.name)->is_empty) state_.update(table.name, [](TableState& t) { t.is_empty = false; });
    table.filled_revision = state_.capture->revision;
  }
  const cdc::EventTable& events = described(table, stamp);
  cdc::Change change = change_of(table, op, stamp, rows);
  change.last_row = last;
  if (op != 'r' || !emitter_.begin_block(events, change)) emitter_.row(events, change);
}

void EventWriter::change(Layout& table, const cdc::Tuple* before, const cdc::Tuple* after, const Stamp& stamp) {
  emit(table, after == nullptr ? 'd' : before == nullptr ? 'c' : 'u', stamp, {.before = before, .after = after});
}

void EventWriter::truncate(Layout& table, const Stamp& stamp, bool begins_snapshot) {
  state_.update(table.name, [&](TableState& t) {
    t.is_empty = true;
    if (begins_snapshot) t.unsent.clear();
  });
  if (parts_.settings.emits_truncates()) {
    emitter_.truncate(described(table, stamp), change_of(table, 't', stamp, {}),
                      {.begins_snapshot = begins_snapshot, .captured_tables = state_.capture->tables.size()});
  } else if (parts_.settings.is_debezium() && !begins_snapshot) {
    note_loss(state_, table.name, "", debezium::Loss::kTruncate);
  }
}

void EventWriter::marker(Layout& table, cdc::Marker::Kind kind, const Stamp& stamp) {
  emitter_.marker(described(table, stamp), {kind, stamp.commit, stamp.index}, stamp.time_us);
}

void EventWriter::bulk(Layout& table, const cdc::BulkChange& change, const Stamp& stamp) {
  emitter_.bulk(described(table, stamp), change, stamp.commit, stamp.index, stamp.time_us);
}

Stamp EventWriter::next_stamp() {
  constexpr std::int64_t kIndexesPerEpoch = std::int64_t{1} << 34U;
  const std::int64_t commit = state_.position->commit + 1;
  if (last_stamp_.commit != commit) last_stamp_ = {.commit = commit, .index = state_.capture->epoch * kIndexesPerEpoch};
  ++last_stamp_.index;
  last_stamp_.time_us = parts_.context.wall_us();
  return last_stamp_;
}

void EventWriter::row(Layout& table, const cdc::Tuple& row, cdc::LastRow last) {
  if (!emitter_.extend_block(row)) return emit(table, 'r', next_stamp(), {.after = &row}, last);
  ++last_stamp_.index;
}

void EventWriter::end_snapshot(Layout& table) {
  if (emitter_.marks_end_of(state_.table(table.name)->progress())) marker(table, cdc::Marker::Kind::kEnd, next_stamp());
  state_.update(table.name, [](TableState& t) { t.renamed_from = {}; });
}

void EventWriter::note_unsent(const TableName& table, const std::string& reason) {
  const auto known = state_.table(table);
  if (known && known->unsent != reason) state_.update(table, [&](TableState& t) { t.unsent = reason; });
}

void EventWriter::report(const TableName& table, std::string code, std::string_view cause, std::string_view cure) {
  const auto known = state_.table(table);
  if (!known || known->trouble) return;
  const std::string label = parts_.selection.label(table);
  state_.update(table, [&](TableState& t) { t.trouble = emitter_.incomplete(std::move(code), label, label, cause, cure); });
}

}  // namespace sluice::mysql_cdc
