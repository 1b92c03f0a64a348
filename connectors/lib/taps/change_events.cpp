// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/change_events.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/json_writer.hpp>

namespace sluice::taps {
namespace {

constexpr std::size_t kTableColumnsMax = 2000;

std::string key_column_name(const std::vector<std::string>& path) {
  return fmt::format("{}", fmt::join(path, "."));
}

// A tap cannot rename a field. An id that follows from the name is the same after a crash that has lost the state.
std::int64_t column_id_of(std::string_view name) {
  return static_cast<std::int64_t>(text_hash(name) >> 16U) + 1;
}

// A staging table can gain a column of originals.
std::string columns_checksum(std::vector<cdc::ColumnEntry> columns) {
  std::erase_if(columns, [](const cdc::ColumnEntry& column) { return column.name.starts_with(values::kOriginalPrefix); });
  return fmt::format("{:016x}", text_hash(cdc::short_columns_header(cdc::columns_header(columns))));
}

cdc::CaptureSettings capture_settings_of(const TapSettings& settings) {
  cdc::CaptureSettings capture;
  capture.tombstones = false;
  capture.mirror_protocol = 2;
  capture.full_schema = settings.full_schema;
  return capture;
}

bool is_deleted_row(JsonValue data) {
  const auto is_set = [](JsonValue time) { return !time.text().empty() && time.kind() != JsonKind::kBool; };
  return is_set(data["_sdc_deleted_at"]) || is_set(data["_ab_cdc_deleted_at"]);
}

void write_value_type(ValueType type, JsonWriter& json) {
  json.begin_array().number(type.type).number(type.modifier).end_array();
}

// The value of cdc::Change::source.
std::string source_members(std::string_view connector_key, std::string_view schema, std::string_view table) {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().key("connector").string("tap").key("db").string(connector_key);
  json.key("schema").string(schema).key("table").string(table).end_object();
  return out;
}

ValueType restored_value_type(JsonValue pair) {
  std::vector<std::int64_t> numbers;
  for (const JsonValue number : pair) numbers.push_back(number.as_int64().value_or(0));
  if (numbers.size() != 2) throw_foreign_state();
  return {.type = static_cast<std::uint32_t>(numbers[0]), .modifier = numbers[1]};
}

}  // namespace

// The emitter refuses no event: the text is valid, and `failure.record` handles a large record.
ChangeEvents::ChangeEvents(const TapSettings& settings, Context& context, Listener& listener)
    : settings_(settings),
      context_(context),
      listener_(listener),
      capture_(capture_settings_of(settings)),
      emitter_(capture_, context,
               {.invalid_text_code = "",
                .large_event_code = "",
                .checks_text = false,
                .enqueue = [this](cdc::Event&& event) { send(std::move(event)); }}),
      misfits_(context) {
  emitter_.limit_records(UINT64_MAX);
}

void ChangeEvents::restore(JsonValue stored) {
  generation_ = stored["generation"].text();
  commit_ = stored["commit"].as_int64().value_or(0);
  for (const JsonValue entry : stored["tables"]) {
    const auto text = [&](std::string_view name) { return std::string(entry[name].text()); };
    Table table{.schema = text("schema"),
                .name = text("name"),
                .topic = text("topic"),
                .method = text("method"),
                .key = key_fields_of(entry["key"]),
                .version = entry["version"].as_int64().value_or(0),
                .due = static_cast<Due>(std::clamp<std::int64_t>(entry["due"].as_int64().value_or(0), 0, 2)),
                .open = entry["open"].as_bool().value_or(false),
                .restarts = entry["restarts"].as_bool().value_or(false),
                .row_version = text("row_version"),
                .live_version = text("live_version"),
                .staged = text("staged")};
    for (const JsonValue column : entry["columns"]) {
      const ValueType type = restored_value_type(column["type"]);
      table.columns.push_back({std::string(column.key()), column["was"].exists() ? restored_value_type(column["was"]) : type, type});
    }
    tables_[std::string(entry.key())] = std::move(table);
  }
}

void ChangeEvents::write_state(JsonWriter& json) const {
  json.begin_object().key("generation").string(generation_).key("commit").number(commit_).key("tables").begin_object();
  for (const auto& [id, table] : tables_) {
    json.key(id).begin_object().key("schema").string(table.schema).key("name").string(table.name).key("topic").string(table.topic);
    json.key("method").string(table.method).key("key").begin_array();
    for (const std::vector<std::string>& path : table.key) json.strings(path);
    json.end_array().key("version").number(table.version).key("due").number(static_cast<int>(table.due));
    json.key("open").boolean(table.open).key("restarts").boolean(table.restarts).key("row_version").string(table.row_version);
    json.key("live_version").string(table.live_version).key("staged").string(table.staged).key("columns").begin_object();
    for (const Column& column : table.columns) {
      write_value_type(column.type, json.key(column.name).begin_object().key("type"));
      if (column.declared != column.type) write_value_type(column.declared, json.key("was"));
      json.end_object();
    }
    json.end_object().end_object();
  }
  json.end_object().end_object();
}

void ChangeEvents::plan(const std::vector<Stream>& streams, const std::set<std::string>& running, Protocol& protocol) {
  has_catalog_ = !streams.empty();
  if (generation_.empty()) {
    generation_ = fmt::format("{:016x}", context_.random());
    if (!has_catalog_) protocol.reset_all();
  }
  // The clock keeps the positions in order after an older state has been restored.
  commit_ = std::max(commit_ + 1, context_.wall_us() / 1000);
  index_ = 0;
  for (auto& [id, table] : tables_) table.run = {};
  for (const Stream& stream : streams) {
    if (const auto known = tables_.find(stream.name); known != tables_.end()) {
      known->second.selected = stream.selected;
      known->second.run.is_left_out = stream.selected && stream.extent == Extent::kAll && !running.contains(stream.name);
      if (!stream.selected && stream.shares_position) known->second.method.clear();
    }
    if (!running.contains(stream.name)) continue;
    Table& table = tables_[stream.name];
    const std::string method = stream.mode + (stream.has_own_cursor ? " " + stream.cursor : "");
    // A resumed read repeats rows, which a table without a key would keep.
    const bool may_resume = stream.resumes && !table.key.empty() && (table.open || settings_.ignore_deletes);
    const bool reads_all = stream.extent == Extent::kAll || (stream.extent == Extent::kPerhapsAll && table.open && table.key.empty());
    // A reload from before `ignore_deletes` must not reach its end.
    const bool is_abandoned = table.open && merges(table.key);
    if (std::exchange(table.method, method) == method && (!reads_all || may_resume) && !is_abandoned) continue;
    table.due = std::max(table.due, table.open && stream.extent != Extent::kAll ? Due::kAlways : Due::kForDeletes);
    reset(stream.name, protocol);
  }
  status_is_current_ = false;
  listener_.state_changed();
}

// Rows that are read again must not be added to a table without a key.
void ChangeEvents::reset(const std::string& stream, Protocol& protocol) {
  if (protocol.reset(stream)) return;
  for (auto& [id, table] : tables_) {
    if (table.key.empty()) table.due = std::max(table.due, Due::kForDeletes);
  }
}

void ChangeEvents::reload(const std::string& stream, Protocol& protocol) {
  reset(stream, protocol);
  Table& table = tables_[stream];
  table.due = Due::kAlways;
  table.restarts = false;
}

std::vector<std::string> ChangeEvents::restarts() const {
  std::vector<std::string> streams;
  for (const auto& [id, table] : tables_) {
    if (table.restarts) streams.push_back(id);
  }
  return streams;
}

bool ChangeEvents::is_replaced(const std::string& stream) const {
  const auto found = tables_.find(stream);
  return found != tables_.end() && (found->second.open || found->second.run.replaced || found->second.restarts);
}

ChangeEvents::Table& ChangeEvents::enter(const Feed& feed) {
  const auto [entry, is_new] = tables_.try_emplace(feed.id);
  Table& table = entry->second;
  if (std::exchange(table.run.entered, true)) return table;
  table.run.had_events = !table.name.empty();
  // A stream that the catalog lacks may have a position from before the first event.
  if ((is_new && !has_catalog_) || (feed.extent == Extent::kAll && feed.from_start)) table.due = std::max(table.due, Due::kForDeletes);
  return table;
}

// A tap that has activated a version begins another one only to read all rows again.
void ChangeEvents::note_version(Table& table, std::string_view version) {
  if (version == table.row_version) return;
  if (!table.live_version.empty() && !table.run.has_unversioned_rows) table.due = std::max(table.due, Due::kForDeletes);
  table.row_version = version;
  listener_.state_changed();
}

bool ChangeEvents::prepare(Table& table, const Feed& feed) {
  if (table.due == Due::kForDeletes && merges(feed.key) && !table.open) {
    table.due = Due::kNo;
    listener_.state_changed();
  }
  const bool begins = table.due != Due::kNo && !table.restarts;
  if (begins || table.run.feed_revision != feed.revision) follow_schema(table, feed, begins);
  return begins;
}

// Outside a reload, a column changes its type only for a value that does not fit, because the old values might not fit another type.
void ChangeEvents::follow_schema(Table& table, const Feed& feed, bool begins) {
  if (!begins && !table.name.empty() && table.key != feed.key) restart(table, feed, "its key has changed");
  table.key = feed.key;
  const bool replaces = begins && !merges(feed.key);
  std::set<std::string> dropped;
  for (Column& column : table.columns) {
    const bool is_gone = column.declared != kUntyped && std::ranges::count(feed.columns, column.name, &TableColumn::name) == 0;
    if (feed.excluded.contains(column.name) || (is_gone && replaces && table.due == Due::kAlways))
      dropped.insert({column.name, values::original_column(column.name)});
    column.latest = feed.columns.empty() ? column.declared : kUntyped;
    column.not_null = false;
  }
  std::erase_if(table.columns, [&](const Column& column) { return dropped.contains(column.name); });
  table.run.positions.clear();
  for (std::size_t i = 0; i < table.columns.size(); ++i) table.run.positions[table.columns[i].name] = i;
  for (const TableColumn& described : feed.columns) {
    Column& column = table.columns[column_position(table, described.name)];
    // An array that has been sent as JSON stays JSON.
    const bool has_lists = settings_.full_schema && column.declared.type != oid::kJsonb;
    column.latest = first_type(table, described.name, value_type_of(described.type, has_lists));
    // A time that has been sent as text stays text.
    if (settings_.full_schema && column.latest.type == oid::kTime && column.declared == ValueType{}) column.latest = column.declared;
    column.not_null = described.not_null;
    if (column.latest != column.declared && (replaces || column.type == kUntyped)) column.type = column.declared = column.latest;
  }
  table.run.key_positions.clear();
  for (const std::vector<std::string>& path : table.key) table.run.key_positions.push_back(column_position(table, key_column_name(path)));
  table.run.feed_revision = feed.revision;
  changed(table);
}

ValueType ChangeEvents::first_type(const Table& table, const std::string& column, ValueType type) const {
  const bool is_key = std::ranges::count(table.key, column, key_column_name) > 0;
  if (is_key && oid::is_array(type.type)) return {.type = oid::kJsonb};
  return settings_.number_type == NumberType::kDouble && !is_key ? prefer_double(type) : type;
}

std::size_t ChangeEvents::column_position(Table& table, std::string_view name) {
  if (const auto known = table.run.positions.find(name); known != table.run.positions.end()) return known->second;
  if (table.columns.size() >= kTableColumnsMax) {
    throw FatalError("tap.too_many_fields", fmt::format("the stream {} has more than {} fields", table.name, kTableColumnsMax),
                     {.hint = R"(leave fields out with exclude_fields, or set records = "rows")"});
  }
  table.columns.push_back({.name = std::string(name)});
  changed(table);
  return table.run.positions[std::string(name)] = table.columns.size() - 1;
}

bool ChangeEvents::encode(Table& table, const Feed& feed, JsonValue data, bool key_only) {
  values_.assign(table.columns.size(), {});
  for (const JsonValue member : key_only ? JsonValue() : data) {
    if (feed.excluded.contains(member.key()) || (member.is_null() && !table.run.positions.contains(member.key()))) continue;
    const std::size_t position = column_position(table, member.key());
    values_.resize(table.columns.size());
    values_[position] = member;
  }
  for (std::size_t i = 0; i < table.key.size(); ++i) values_[table.run.key_positions[i]] = field_at(data, table.key[i]);
  cells_.assign(values_.size(), {});
  bool suits = true;
  for (std::size_t i = 0; i < values_.size(); ++i) {
    if (!values_[i].exists() || values_[i].is_null()) continue;
    Column& column = table.columns[i];
    const ValueType old = column.type;
    if (old == kUntyped) column.type = first_type(table, column.name, value_type_of(values_[i]));
    cells_[i] = column_value(column.type, values_[i], settings_.full_schema);
    while (cells_[i].fit != values::Fit::kExact && widens(table, i)) {
      column.type = wider_type(column.type);
      cells_[i] = column_value(column.type, values_[i], settings_.full_schema);
    }
    if (column.type == old) continue;
    changed(table);
    if (old == kUntyped) continue;
    listener_.log(LogLevel::kInfo, fmt::format("the column {} of {} becomes {}, because a value does not fit its type", column.name,
                                               feed.id, format_type(type_of_postgres(column.type.type, column.type.modifier))));
    // A sink cannot change the type of a key, or of a column in a staging table.
    suits = suits && !table.open && (table.name.empty() || std::ranges::count(table.run.key_positions, i) == 0);
  }
  return suits;
}

bool ChangeEvents::widens(const Table& table, std::size_t position) const {
  // Rounding a key could merge two rows.
  if (!settings_.full_schema || std::ranges::count(table.run.key_positions, position) > 0) return true;
  const Column& column = table.columns[position];
  const values::Fit fit = cells_[position].fit;
  if (column.latest == kUntyped)
    return column.type.type != oid::kFloat8 || fit != values::Fit::kRounded || values_[position].kind() != JsonKind::kNumber;
  // The schema may have changed since the column got its type. A double that rounds a value still keeps more of it than an integer.
  if (column.latest == column.declared) return false;
  const values::Fit declared_fit = column_value(column.latest, values_[position], /*reads_offsets=*/true).fit;
  return declared_fit < fit || (declared_fit == values::Fit::kRounded && column.type.type == oid::kInt8);
}

void ChangeEvents::note_misfits(Table& table, const Feed& feed) {
  for (std::size_t i = 0; i < cells_.size(); ++i) {
    if (cells_[i].fit == values::Fit::kExact) continue;
    misfits_.add(feed.name(), table.columns[i].name, cells_[i].fit);
    const std::size_t original = column_position(table, values::original_column(table.columns[i].name));
    if (std::exchange(table.columns[original].type, {}) != ValueType{}) changed(table);
  }
  values_.resize(table.columns.size());
  cells_.resize(table.columns.size());
}

void ChangeEvents::restart(Table& table, const Feed& feed, std::string_view reason) {
  if (std::exchange(table.restarts, true)) return;
  listener_.log(LogLevel::kInfo, fmt::format("the stream {} will be read again from its start, because {}", feed.id, reason));
  changed(table);
}

void ChangeEvents::changed(Table& table) {
  table.run.events.reset();
  status_is_current_ = false;
  listener_.state_changed();
}

void ChangeEvents::describe(Table& table, const Feed& feed) {
  if (table.run.events) return;
  if (table.name.empty()) {
    table.schema = feed.schema;
    table.name = feed.table;
    table.topic = feed.topic;
  }
  cdc::TableInfo info{.origin = fmt::format("tap-{}/{}", generation_, context_.connector_key()),
                      .id = feed.id,
                      .schema = table.schema,
                      .name = table.name,
                      .version = table.version,
                      .has_column_ids = true};
  std::vector<cdc::ColumnEntry> columns;
  table.run.originals.clear();
  for (std::size_t i = 0; i < table.columns.size(); ++i) {
    Column& column = table.columns[i];
    const int key_position = cdc::key_position(table.run.key_positions, i);
    const bool is_key = key_position != 0;
    if (is_key && (column.type == kUntyped || column.type.type == oid::kJsonb)) column.type = {};
    if (column.type == kUntyped) continue;
    const auto original = table.run.positions.find(values::original_column(column.name));
    const bool has_originals = original != table.run.positions.end();
    if (has_originals) table.run.originals.emplace_back(i, original->second);
    columns.push_back({.name = column.name,
                       .type = column.type,
                       .key = is_key,
                       .key_position = key_position,
                       .not_null = column.not_null && !has_originals});
    info.column_ids.push_back(column_id_of(column.name));
  }
  table.run.events = cdc::EventTable{.rows = cdc::RowJson(columns),
                                     .topic = table.topic,
                                     .label = {},
                                     .on_refusal = {},
                                     .source = source_members(context_.connector_key(), table.schema, table.name)};
  emitter_.describe(
      *table.run.events,
      {.info = std::move(info), .snapshot = {.reading = table.open, .reload = true, .marks_end = true}, .generation = generation_});
  table.run.checksum = columns_checksum(std::move(columns));
  // MySQL's staging table cannot gain a column.
  if (!table.staged.empty() && table.staged != table.run.checksum) restart(table, feed, "it has a new field");
}

void ChangeEvents::begin_merge(Table& table, const Feed& feed) {
  table.open = false;
  table.staged.clear();
  changed(table);
  describe(table, feed);
  emitter_.marker(*table.run.events, {.kind = cdc::Marker::Kind::kMerge, .commit = commit_, .index = ++index_}, context_.wall_us());
}

void ChangeEvents::begin(Table& table, const Feed& feed) {
  table.due = Due::kNo;
  if (merges(feed.key)) return begin_merge(table, feed);
  table.open = table.run.replaced = true;
  table.version = commit_;
  table.staged.clear();
  const bool has_rows = !table.name.empty();
  changed(table);
  describe(table, feed);
  if (has_rows) table.staged = table.run.checksum;
  emitter_.truncate(*table.run.events, next_change(table, 't', {}, context_.wall_us()), {.begins_snapshot = true});
}

cdc::Change ChangeEvents::next_change(const Table& table, char op, const cdc::RowImages& rows, std::int64_t time_us) {
  return {.op = op, .rows = rows, .commit = commit_, .index = ++index_, .time_us = time_us, .source = table.run.events->source};
}

void ChangeEvents::send(cdc::Event event) {
  TapRecord record = std::exchange(record_, {});
  record.topic = event.destination->topic;
  if (record.key) record.key = std::move(event.key);
  record.payload = std::move(event.payload);
  record.headers.insert(record.headers.end(), event.headers.begin(), event.headers.end());
  record.headers.insert(record.headers.end(), event.destination->headers.begin(), event.destination->headers.end());
  record.time_us = event.timestamp_us;
  record.is_ordered = true;
  listener_.record(std::move(record));
}

void ChangeEvents::row(const Feed& feed, JsonValue data, TapRecord record, std::string_view version) {
  Table& table = enter(feed);
  if (table.run.is_left_out) return;
  table.run.has_unversioned_rows = table.run.has_unversioned_rows || version.empty();
  if (!version.empty()) note_version(table, version);
  const bool begins = prepare(table, feed);
  const bool deletes = record.key && !settings_.ignore_deletes && is_deleted_row(data);
  if (!encode(table, feed, data, deletes) && !begins) restart(table, feed, "a column needs a wider type");
  note_misfits(table, feed);
  if (begins) begin(table, feed);
  if (!table.restarts) describe(table, feed);
  if (table.restarts) return;
  build_tuple(table, feed, record.key && !deletes);
  const std::int64_t time_us = record.time_us != 0 ? record.time_us : context_.wall_us();
  const char change = record.key ? 'u' : 'c';
  record_ = std::move(record);
  emitter_.row(*table.run.events, deletes ? next_change(table, 'd', {.before = &tuple_, .before_is_key = true}, time_us)
                                          : next_change(table, table.open ? 'r' : change, {.after = &tuple_}, time_us));
}

void ChangeEvents::build_tuple(const Table& table, const Feed& feed, bool is_upsert) {
  using Kind = cdc::Cell::Kind;
  for (const auto& [position, original] : table.run.originals) {
    // The tap's own original is closer to the truth.
    if (cells_[original].text) continue;
    values_[original] = values_[position];
    if (cells_[position].fit != values::Fit::kExact) cells_[original] = column_value({}, values_[position]);
  }
  tuple_.clear();
  for (std::size_t i = 0; i < cells_.size(); ++i) {
    if (table.columns[i].type == kUntyped) continue;
    const bool is_omitted = !values_[i].exists() && feed.omits_unchanged && !table.open;
    if (is_omitted && is_upsert) warn_of_omission(feed, table.columns[i]);
    const std::optional<std::string>& text = cells_[i].text;
    tuple_.push_back(text ? cdc::Cell{.kind = Kind::kText, .text = *text} : cdc::Cell{.kind = is_omitted ? Kind::kOmitted : Kind::kNull});
  }
}

void ChangeEvents::warn_of_omission(const Feed& feed, const Column& column) {
  const bool can_be_large =
      column.type == ValueType{} || column.type.type == oid::kJsonb || column.type.type == oid::kBytea || oid::is_array(column.type.type);
  if (settings_.partial_rows || !can_be_large || column.name.starts_with("_sdc_") || column.name.starts_with(values::kOriginalPrefix))
    return;
  listener_.warn_of_records(
      {"tap.field_omitted", feed.id, Severity::kWarning,
       fmt::format("a row of {} lacked the field {}, so the sink may have replaced its value with null", feed.id, column.name),
       "set REPLICA IDENTITY FULL at the origin and request a snapshot, or partial_rows = true for a PostgreSQL or MySQL sink"});
}

void ChangeEvents::activated(const Feed& feed, std::string_view version) {
  Table& table = enter(feed);
  note_version(table, version);
  table.live_version = version;
}

void ChangeEvents::completed(const Feed& feed) {
  Table& table = enter(feed);
  // Without a schema or a row, the columns are unknown.
  if (table.name.empty() && feed.columns.empty()) return;
  if (prepare(table, feed)) begin(table, feed);
  const bool awaits_activation = !table.live_version.empty() && table.live_version != table.row_version && feed.extent != Extent::kAll;
  if (!table.open || table.restarts || awaits_activation) return;
  describe(table, feed);
  if (table.restarts) return;
  emitter_.marker(*table.run.events, {.kind = cdc::Marker::Kind::kEnd, .commit = commit_, .index = ++index_}, context_.wall_us());
  table.open = false;
  table.staged.clear();
  changed(table);
  listener_.clear_warning("tap.deletes_not_copied", feed.id);
}

void ChangeEvents::show_tables() {
  if (std::exchange(status_is_current_, true)) return;
  for (const auto& [id, table] : tables_) {
    if (table.name.empty()) continue;
    const std::string label = cdc::TableInfo{.schema = table.schema, .name = table.name}.label();
    const char* const idle = table.restarts || table.due == Due::kAlways ? "waiting" : "streaming";
    if (table.selected) {
      context_.set_table({.name = label, .state = table.open ? "snapshot" : idle});
    } else {
      context_.remove_table(label);
    }
  }
}

std::string ChangeEvents::list_tables() const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_array();
  for (const auto& [id, table] : tables_) {
    if (table.name.empty() || !table.selected) continue;
    json.begin_object().key("schema").string(table.schema).key("name").string(table.name).key("topic").string(table.topic).end_object();
  }
  json.end_array();
  return out;
}

}  // namespace sluice::taps
