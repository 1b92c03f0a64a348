// SPDX-License-Identifier: Apache-2.0
#include "mirror_rows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include <sluice/json_writer.hpp>

namespace sluice::clickhouse_sink {
namespace {

using OperationKind = mirror::RowOperation::Kind;

constexpr std::size_t kKeysPerLookup = 5000;

bool has_field(std::span<const mirror::Field> fields, std::string_view name) {
  return std::ranges::find(fields, name, &mirror::Field::name) != fields.end();
}

// False if the server would reject a null for the column. With the user's consent, it reads a default in both an INSERT and a match.
bool accepts_null(const Column& column, const Settings& settings) {
  if (is_nullable(column.type) || column.stored == Type{.kind = TypeKind::kOther}) return true;
  const auto setting = settings.settings.find(kNullSetting);
  return setting != settings.settings.end() && setting->second != "0" && setting->second != "false";
}

// The columns that mirror `source`, without `key`. The owner's columns get their defaults again with each version of a row.
std::vector<std::string> value_columns(const MirrorTable& table, const mirror::Table& source, ColumnNames key) {
  std::vector<std::string> columns;
  std::ranges::copy_if(table.stored, std::back_inserter(columns),
                       [&](const std::string& column) { return std::ranges::count(key, column) == 0 && is_source_column(source, column); });
  return columns;
}

// The names of the fields, in sorting order.
std::vector<std::string> key_columns(const MirrorTable& table, std::span<const mirror::Field> fields) {
  if (fields.empty()) return {kRowIdColumn};
  std::vector<std::string> columns;
  std::ranges::copy_if(table.key, std::back_inserter(columns), [&](const std::string& column) { return has_field(fields, column); });
  return columns;
}

// Calls `visit` with each column and its value in a row that selected_columns has begun.
template <typename Visit>
void visit_selected(JsonValue row, ColumnNames columns, const Visit& visit) {
  auto value = row.begin();
  for (const std::string& column : columns) {
    if (value == row.end()) throw ConnectorError("http.invalid_response", "the server returned a row without the column " + column);
    visit(column, *value);
    ++value;
  }
}

// Returns an object with the members that `add_members` writes.
template <typename AddMembers>
std::string json_object_of(const AddMembers& add_members) {
  std::string object;
  JsonWriter json(object, JsonWriter::Text::kUnchecked);
  add_members(json.begin_object());
  json.end_object();
  return object;
}

// Returns those of a row's selected `columns` that `is_wanted` accepts, as an event spells them.
template <typename IsWanted>
std::string stored_object(const MirrorTable& table, JsonValue row, ColumnNames columns, const IsWanted& is_wanted) {
  return json_object_of([&](JsonWriter& json) {
    visit_selected(row, columns, [&](const std::string& column, JsonValue value) {
      if (is_wanted(column)) append_stored_member(table, column, value, json);
    });
  });
}

std::uint64_t selected_version(JsonValue rows) {
  std::uint64_t version = 0;
  for (const JsonValue row : rows) {
    const std::string_view text = row["version"].text();
    std::from_chars(text.data(), text.data() + text.size(), version);
  }
  return version;
}

}  // namespace

// The server makes a valid date of MySQL's zero dates. Most versions also clamp a year outside 1900 to 2299.
void MirrorRows::check_date(const MirrorTable& table, const mirror::Field& field) {
  const std::string_view text = field.value.text();
  if (text.size() < 10 || text[4] != '-' || text[7] != '-') return;
  bool fits = text.substr(5, 2) != "00" && text.substr(8, 2) != "00";
  if (const std::string_view year = text.substr(0, 4); fits && (year < "1900" || year > "2299")) fits = server_.stores_all_years();
  if (fits) return;
  throw RecordError("clickhouse.rejected",
                    fmt::format("column {} of table {} cannot store the date {}", field.name, table.name, text.substr(0, 10)),
                    {.hint = "change the column to String, or correct the value and request a snapshot"});
}

void MirrorRows::append_field(const MirrorTable& table, const mirror::Field& field, JsonWriter& json) {
  const Column& column = table.columns.find(field.name)->second;
  if (field.typed != nullptr) {
    std::string& out = json.key(field.name).next_value();
    const std::size_t start = out.size();
    values::append_json(*field.typed, values::JsonStyle::kEvent, out);
    if (!column.has_usual_type) static_cast<void>(table.check_loss(field.name, new_document_.parse(std::string_view(out).substr(start))));
    return;
  }
  const std::string_view type = bare_type(column.type);
  const bool is_text = field.value.kind() == JsonKind::kString;
  if (is_text && type.starts_with("Date")) check_date(table, field);
  static_cast<void>(table.check_loss(field.name, field.value));
  json.key(field.name);
  if (const std::string_view text = field.value.text(); is_text && type == "Bool" && (text == "t" || text == "f")) {
    json.boolean(text == "t");  // a PostgreSQL domain
  } else {
    json.value(field.value);
  }
}

// With a sorting key that lacks one of the fields, different rows would merge.
std::string MirrorRows::key_object(const MirrorTable& table, std::span<const mirror::Field> fields) {
  const auto is_sorted = [&](const mirror::Field& field) { return std::ranges::count(table.key, field.name) > 0; };
  if (fields.empty() || !std::ranges::all_of(fields, is_sorted) || (fields.size() != table.key.size() && !table.may_have_longer_key)) {
    std::vector<std::string_view> names(fields.size());
    std::ranges::transform(fields, names.begin(), &mirror::Field::name);
    throw TransientError(
        "clickhouse.table",
        fmt::format("{} is sorted by ({}), but the source's key is ({})", table.name, fmt::join(table.key, ", "), fmt::join(names, ", ")),
        {.hint = "create the table again, with the key's columns in ORDER BY; further columns need native_types"});
  }
  return json_object_of([&](JsonWriter& json) {
    for (const std::string& column : table.key) {
      if (const auto field = std::ranges::find(fields, column, &mirror::Field::name); field != fields.end())
        append_field(table, *field, json);
    }
  });
}

void MirrorRows::write(const MirrorTables::Definition& table, const mirror::Table& source, const mirror::RowOperation& operation) {
  if (operation.kind == OperationKind::kClear) {
    buffers_.erase(table->name);
    return server_.change_table("TRUNCATE TABLE " + server_.qualify(table->name));
  }
  Row row{.kind = operation.kind, .key = {}, .must_exist = operation.must_exist};
  if (operation.row_id.empty()) {
    row.key = key_object(*table, operation.key);
  } else if (table->is_keyless()) {
    row.key = json_object_of([&](JsonWriter& json) { json.key(kRowIdColumn).string(operation.row_id); });
  } else {
    throw RecordError("clickhouse.rejected", fmt::format("the change event has no key, but table {} has one", table->name),
                      {.hint = fmt::format("give the source table a primary key, or sort the target by a String column {}", kRowIdColumn)});
  }
  row.values.clear();
  JsonWriter members(row.values, JsonWriter::Text::kUnchecked);
  members.begin_object();
  for (const mirror::Field& field : operation.kind == OperationKind::kDelete ? std::span<const mirror::Field>() : operation.values) {
    if (!table->columns.contains(field.name)) {
      if (settings_.ignore_unknown_fields) continue;
      throw TransientError("clickhouse.missing_column", fmt::format("{} has no column {}", table->name, field.name),
                           {.hint = "add or rename the column with ALTER TABLE, or set ignore_unknown_fields"});
    }
    if (!has_field(operation.key, field.name)) append_field(*table, field, members);
  }
  members.end_object();
  const auto has_same_key = [&](const Buffer& buffer) {
    const auto is_field = [&](const std::string& column) { return has_field(operation.key, column); };
    return operation.key.empty() || (buffer.key.size() == operation.key.size() && std::ranges::all_of(buffer.key, is_field));
  };
  if (const auto found = buffers_.find(table->name); found != buffers_.end() && !has_same_key(found->second)) flush();
  Buffer& buffer = buffers_[table->name];
  if (!buffer.table) {
    buffer = {.table = table, .live_name = source.live_name(), .key = key_columns(*table, operation.key)};
    buffer.kept = value_columns(*table, source, buffer.key);
  }
  buffer.rows.push_back(std::move(row));
}

void MirrorRows::look_up(const Buffer& buffer, std::span<const std::string> keys, KnownRows& rows) {
  const MirrorTable& table = *buffer.table;
  if (keys.size() <= kKeysPerLookup) {
    const std::vector<std::string> columns = buffer.deletes_need_values() ? value_columns(table, {}, buffer.key) : buffer.kept;
    std::string objects;
    for (std::size_t i = 0; i < keys.size(); ++i) objects += numbered_object(keys[i], i);
    try {
      for (const JsonValue row : server_.select_by_values(lookup_query(table, server_.qualify(table.name), buffer.key, columns, objects))) {
        const auto number = static_cast<std::size_t>(row["_sluice_row"].as_int64().value_or(-1));
        if (number >= keys.size()) throw ConnectorError("http.invalid_response", "the server returned a row that was not requested");
        rows[keys[number]].push_back(stored_object(table, row, columns, [](const std::string& /*column*/) { return true; }));
      }
      return;
    } catch (const RecordError&) {
      if (keys.size() == 1) throw;  // otherwise the result may have been too large
    }
  }
  look_up(buffer, keys.first(keys.size() / 2), rows);
  look_up(buffer, keys.subspan(keys.size() / 2), rows);
}

void MirrorRows::add_unchanged_values(const Buffer& buffer, std::string_view old, Row& row) {
  const JsonValue changed = new_document_.parse(row.values);
  row.values = json_object_of([&](JsonWriter& json) {
    json.raw_members(row.values);
    for (const JsonValue member : old_document_.parse(old)) {
      const bool is_owners = buffer.deletes_need_values() && std::ranges::count(buffer.kept, member.key()) == 0;
      if (!is_owners && !changed[member.key()].exists()) json.key(member.key()).value(member);
    }
  });
}

// Adds the unchanged values to each update, and removes those without a row. If rows can move, each change first deletes the old row.
// A delete may need the values too: in another partition, or with an earlier TTL, it could be removed before the row that it hides.
void MirrorRows::complete_rows(Buffer& buffer) {
  const bool moves = buffer.moves_rows();
  const auto needs_old_row = [&](const Row& row) {
    return moves || row.kind == OperationKind::kUpdate || (row.kind == OperationKind::kDelete && buffer.deletes_need_values());
  };
  KnownRows latest;
  std::set<std::string_view> seen;
  std::vector<std::string> stored_keys;
  for (const Row& row : buffer.rows) {
    if (needs_old_row(row)) latest[row.key];
  }
  if (latest.empty()) return;
  for (const Row& row : buffer.rows) {
    if (seen.insert(row.key).second && needs_old_row(row)) stored_keys.push_back(row.key);
  }
  if (!stored_keys.empty()) look_up(buffer, stored_keys, latest);
  std::vector<Row> complete;
  for (Row& row : buffer.rows) {
    const auto known = latest.find(row.key);
    std::vector<std::string> old = known == latest.end() ? std::vector<std::string>() : std::exchange(known->second, {});
    const bool deletes = row.kind == OperationKind::kDelete;
    if (row.kind == OperationKind::kUpdate) {
      if (old.empty() && row.must_exist)
        owner_.report_incomplete(buffer.live_name, "an update left out a TOAST column, and the old row is missing");
      if (old.empty()) continue;
      add_unchanged_values(buffer, old.back(), row);
    }
    if (moves) {
      for (std::string& values : old) complete.push_back({.kind = OperationKind::kDelete, .key = row.key, .values = std::move(values)});
      if (deletes) continue;
    } else if (deletes && needs_old_row(row) && !old.empty()) {
      row.values = old.back();
    }
    if (known != latest.end() && !deletes) known->second.push_back(row.values);
    complete.push_back(std::move(row));
  }
  buffer.rows = std::move(complete);
}

void MirrorRows::flush() {
  for (auto& [name, buffer] : std::exchange(buffers_, {})) {
    complete_rows(buffer);
    std::uint64_t version = take_versions(*buffer.table, buffer.rows.size());
    for (Row& row : buffer.rows) row.version = version++;
    // A crash between two requests must leave a moved row twice, because a missing one would lose its unchanged values.
    if (buffer.moves_rows())
      std::ranges::sort(buffer.rows, {}, [](const Row& row) { return std::pair(row.kind == OperationKind::kDelete, row.version); });
    std::string body;
    for (const Row& row : buffer.rows) {
      if (!body.empty() && body.size() + row.key.size() + row.values.size() >= settings_.max_request_size.bytes) {
        server_.insert(name, std::exchange(body, {}), server_.new_token(), buffer.table->conversion);
      }
      JsonWriter json(body, JsonWriter::Text::kUnchecked);
      json.begin_object().raw_members(row.key).raw_members(row.values).key(kVersionColumn).number(row.version);
      json.key(kDeletedColumn).number(row.kind == OperationKind::kDelete ? 1 : 0).end_object();
      body += '\n';
    }
    if (!body.empty()) server_.insert(name, body, server_.new_token(), buffer.table->conversion);
  }
}

// The clock orders the versions of an INSERT that the server finishes after a crash. Stored versions can be ahead of it.
std::uint64_t MirrorRows::take_versions(const MirrorTable& table, std::uint64_t count, std::uint64_t floor) {
  const std::string id = table.uuid + table.name;
  auto last = last_versions_.find(id);
  if (last == last_versions_.end()) {
    const std::string query = fmt::format("SELECT max({}) AS version FROM {}", kVersionColumn, server_.qualify(table.name));
    last = last_versions_.emplace(id, selected_version(server_.select(query))).first;
  }
  const std::uint64_t first = std::max({last->second, floor, static_cast<std::uint64_t>(context_.wall_us()) * 1000}) + 1;
  last->second = first + count - 1;
  return first;
}

void MirrorRows::delete_older_rows(const MirrorTable& table, std::uint64_t since) {
  std::vector<std::string> columns = table.stored;
  if (table.is_keyless()) columns.emplace_back(kRowIdColumn);
  server_.change_table(fmt::format("INSERT INTO {0} ({1}, {2}, {3}) SELECT {1}, {4}, 1 FROM {0} FINAL WHERE {2} < {5} AND {3} = 0",
                                   server_.qualify(table.name), quoted_columns(columns), kVersionColumn, kDeletedColumn,
                                   take_versions(table, 1, since), since));
}

std::string MirrorRows::match_condition(const MirrorTable& table, const mirror::RowQuery& query) {
  if (query.matches_key) {
    std::string objects;
    for (const std::vector<mirror::Field>& key : query.matches) objects += numbered_object(key_object(table, key), 0);
    return key_condition(table, key_columns(table, query.matches.front()), objects);
  }
  std::map<std::vector<std::string>, std::string> objects;  // by their columns
  for (const std::vector<mirror::Field>& match : query.matches) {
    std::vector<std::string> columns;
    std::string object;
    JsonWriter json(object, JsonWriter::Text::kUnchecked);
    json.begin_object();
    bool can_match = true;
    for (const mirror::Field& field : match) {
      const auto column = table.columns.find(field.name);
      if (column == table.columns.end()) continue;
      can_match = can_match && (!is_null_field(field) || accepts_null(column->second, settings_));
      columns.emplace_back(field.name);
      append_field(table, field, json);
    }
    json.end_object();
    if (can_match) objects[columns] += numbered_object(object, 0);
  }
  std::string condition = "(0";
  for (const auto& [columns, rows] : objects) condition += " OR " + values_condition(table, columns, rows);
  return condition + ')';
}

mirror::RowPage MirrorRows::read(const MirrorTable& table, const mirror::Table& source, const mirror::RowQuery& query,
                                 std::uint64_t since) {
  std::vector<std::string> columns = value_columns(table, source, table.key);
  columns.insert(columns.end(), table.key.begin(), table.key.end());
  std::string select = fmt::format("SELECT {} FROM {} FINAL WHERE {} = 0 AND {} >= {}", selected_columns(table, columns),
                                   server_.qualify(table.name), kDeletedColumn, kVersionColumn, since);
  if (!query.matches.empty()) select += " AND " + match_condition(table, query);
  if (!query.cursor.empty()) select += " AND " + after_key_condition(table, query.cursor);
  std::size_t limit = query.limit;
  JsonValue rows;
  while (!rows.exists()) {
    try {
      rows =
          server_.select_by_values(fmt::format("{} ORDER BY {} LIMIT {}{}", select, quoted_columns(table.key), limit, key_settings(table)));
    } catch (const RecordError&) {
      if (limit <= 1) throw;  // otherwise the result may have been too large
      limit = std::max<std::size_t>(limit / 8, 1);
    }
  }
  mirror::RowPage page;
  std::set<std::string_view> hidden;
  for (const std::string& column : table.key) {
    if (table.is_sinks_column(column) || table.columns.at(column).is_computed || !is_source_column(source, column)) hidden.insert(column);
  }
  const auto is_shown = [&](const std::string& column) { return !hidden.contains(column); };
  JsonValue last;
  for (const JsonValue row : rows) {
    page.rows.push_back(
        {.id = table.is_keyless() ? std::string(row[kRowIdColumn].text()) : "", .values = stored_object(table, row, columns, is_shown)});
    last = row;
  }
  if (page.rows.size() < limit) return page;
  const auto is_key = [&](const std::string& column) { return std::ranges::count(table.key, column) > 0; };
  page.cursor = numbered_object(stored_object(table, last, columns, is_key), 0);
  return page;
}

}  // namespace sluice::clickhouse_sink
