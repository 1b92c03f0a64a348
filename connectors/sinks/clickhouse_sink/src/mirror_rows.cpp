// SPDX-License-Identifier: Apache-2.0
#include "mirror_rows.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <set>
#include <utility>

#include "type_map.hpp"

namespace sluice::clickhouse_sink {
namespace {

using OperationKind = mirror::RowOperation::Kind;

constexpr std::size_t kKeysPerLookup = 1000;

std::string quoted_columns(std::span<const std::string> columns) {
  std::string list;
  for (const std::string& column : columns) list.append(list.empty() ? "" : ", ").append(quote_identifier(column));
  return list;
}

// A table function for JSON objects. The server parses their values as it does in an INSERT.
std::string parsed_rows(const MirrorTable& table, std::span<const std::string> columns, std::string_view objects) {
  std::string structure;
  for (const std::string& column : columns) structure += fmt::format("{} {}, ", quote_identifier(column), table.columns.at(column).type);
  return fmt::format("format(JSONEachRow, {}, {})", quote_literal(structure + "_sluice_row UInt32"), quote_literal(objects));
}

std::string numbered_object(std::string_view members, std::size_t number) {
  return fmt::format(R"({{{}"_sluice_row":{}}})", members, number);
}

// Only this form of a row comparison uses the primary index.
std::string after_key_condition(const MirrorTable& table, std::string_view cursor) {
  std::string condition;
  for (auto column = table.key.rbegin(); column != table.key.rend(); ++column) {
    const std::string name = quote_identifier(*column);
    const std::string bound = fmt::format("(SELECT {} FROM {})", name, parsed_rows(table, table.key, cursor));
    condition =
        condition.empty() ? fmt::format("{} > {}", name, bound) : fmt::format("({0} > {1} OR {0} = {1} AND {2})", name, bound, condition);
  }
  return condition;
}

// The columns that mirror `source`, without the key. The owner's columns get their defaults again with each version of a row.
std::vector<std::string> value_columns(const MirrorTable& table, const mirror::Table& source) {
  std::vector<std::string> columns;
  std::ranges::copy_if(table.stored, std::back_inserter(columns), [&](const std::string& column) {
    return std::ranges::count(table.key, column) == 0 &&
           (source.columns.empty() || std::ranges::count(source.columns, column, &TableColumn::name) > 0);
  });
  return columns;
}

// Appends a selected value as an event spells it.
void append_stored_member(const MirrorTable& table, JsonValue member, std::string& out) {
  append_json_string(member.key(), out);
  out += ':';
  if (member.kind() == JsonKind::kString && bare_type(table.columns.find(member.key())->second.type).starts_with("Float")) {
    const std::string_view infinity = member.text().starts_with('-') ? "-Infinity" : "Infinity";
    append_json_string(member.text().ends_with("nan") ? "NaN" : infinity, out);
  } else {
    member.append_json(out);
  }
  out += ',';
}

std::string object_of_members(std::string_view members) {
  return fmt::format("{{{}}}", members.substr(0, members.empty() ? 0 : members.size() - 1));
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
  if (const std::string_view year = text.substr(0, 4); fits && (year < "1900" || year > "2299")) {
    if (!stores_all_years_) {
      const JsonValue rows = server_.select("SELECT toString(toDate32OrZero('0001-01-01')) AS day");
      stores_all_years_ = rows.begin() != rows.end() && (*rows.begin())["day"].text() == "0001-01-01";
    }
    fits = *stores_all_years_;
  }
  if (fits) return;
  throw RecordError("clickhouse.rejected",
                    fmt::format("column {} of table {} cannot store the date {}", field.name, table.name, text.substr(0, 10)),
                    {.hint = "change the column to String, or correct the value and request a snapshot"});
}

void MirrorRows::append_field(const MirrorTable& table, const mirror::Field& field, std::string& out) {
  const std::string_view type = bare_type(table.columns.find(field.name)->second.type);
  const bool is_text = field.value.kind() == JsonKind::kString;
  if (is_text && type.starts_with("Date")) check_date(table, field);
  static_cast<void>(table.check_loss(field.name, field.value));
  append_json_string(field.name, out);
  out += ':';
  if (const std::string_view text = field.value.text(); is_text && type == "Bool" && (text == "t" || text == "f")) {
    out += text == "t" ? "true" : "false";  // a PostgreSQL domain
  } else {
    field.value.append_json(out);
  }
  out += ',';
}

// With another sorting key, an update would leave its old row behind, or different rows would merge.
std::string MirrorRows::key_members(const MirrorTable& table, std::span<const mirror::Field> fields) {
  const auto is_field = [&](const std::string& column) { return std::ranges::count(fields, column, &mirror::Field::name) > 0; };
  if (fields.size() != table.key.size() || !std::ranges::all_of(table.key, is_field)) {
    std::vector<std::string_view> names(fields.size());
    std::ranges::transform(fields, names.begin(), &mirror::Field::name);
    throw TransientError(
        "clickhouse.table",
        fmt::format("{} is sorted by ({}), but the source's key is ({})", table.name, fmt::join(table.key, ", "), fmt::join(names, ", ")),
        {.hint = "create the table again, with exactly the key's columns in ORDER BY"});
  }
  std::string members;
  for (const std::string& column : table.key) append_field(table, *std::ranges::find(fields, column, &mirror::Field::name), members);
  return members;
}

void MirrorRows::write(const MirrorTables::Definition& table, const mirror::Table& source, const mirror::RowOperation& operation) {
  if (operation.kind == OperationKind::kClear) {
    buffers_.erase(table->name);
    return server_.change_table("TRUNCATE TABLE " + server_.qualify(table->name));
  }
  Row row{.kind = operation.kind, .key = {}, .must_exist = operation.must_exist};
  if (operation.row_id.empty()) {
    row.key = key_members(*table, operation.key);
  } else if (table->is_keyless()) {
    append_json_string(operation.row_id, row.key = fmt::format(R"("{}":)", kRowIdColumn));
    row.key += ',';
  } else {
    throw RecordError("clickhouse.rejected", fmt::format("the change event has no key, but table {} has one", table->name),
                      {.hint = fmt::format("give the source table a primary key, or sort the target by a String column {}", kRowIdColumn)});
  }
  for (const mirror::Field& field : operation.kind == OperationKind::kDelete ? std::span<const mirror::Field>() : operation.values) {
    if (table->is_sinks_column(field.name)) {
      throw RecordError("clickhouse.rejected", fmt::format("the source has a column {}, which the sink uses", field.name),
                        {.hint = "exclude the column, or rename it with a transform"});
    }
    if (!table->columns.contains(field.name)) {
      if (settings_.ignore_unknown_fields) continue;
      throw TransientError("clickhouse.missing_column", fmt::format("{} has no column {}", table->name, field.name),
                           {.hint = "add or rename the column with ALTER TABLE, or set ignore_unknown_fields"});
    }
    if (std::ranges::count(table->key, field.name) == 0) append_field(*table, field, row.values);
  }
  Buffer& buffer = buffers_[table->name];
  if (!buffer.table)
    buffer = {
        .table = table, .live_name = source.staging_for.empty() ? source.name : source.staging_for, .kept = value_columns(*table, source)};
  buffer.rows.push_back(std::move(row));
}

void MirrorRows::look_up(const Buffer& buffer, std::span<const std::string> keys, KnownRows& rows) {
  const MirrorTable& table = *buffer.table;
  if (keys.size() <= kKeysPerLookup) {
    const std::vector<std::string> columns = table.deletes_need_values ? value_columns(table, {}) : buffer.kept;
    std::string objects;
    for (std::size_t i = 0; i < keys.size(); ++i) objects += numbered_object(keys[i], i);
    const std::string query = fmt::format(
        "SELECT _sluice_row{0} FROM (SELECT {1}{0} FROM {2} FINAL WHERE ({1}) IN (SELECT {1} FROM {3}) AND {4} = 0) AS stored "
        "INNER JOIN {3} AS wanted USING ({1})",
        columns.empty() ? "" : ", " + quoted_columns(columns), quoted_columns(table.key), server_.qualify(table.name),
        parsed_rows(table, table.key, objects), kDeletedColumn);
    try {
      for (const JsonValue row : server_.select_by_values(query)) {
        const auto number = static_cast<std::size_t>(row["_sluice_row"].as_int64().value_or(-1));
        if (number >= keys.size()) throw ConnectorError("http.invalid_response", "the server returned a row that was not requested");
        std::string& values = rows[keys[number]].emplace();
        for (const JsonValue member : row) {
          if (table.columns.contains(member.key())) append_stored_member(table, member, values);
        }
      }
      return;
    } catch (const RecordError&) {
      if (keys.size() == 1) throw;  // otherwise the result may have been too large
    }
  }
  look_up(buffer, keys.first(keys.size() / 2), rows);
  look_up(buffer, keys.subspan(keys.size() / 2), rows);
}

// Adds the unchanged values to each update, and removes those without a row.
// A delete may need the values too: in another partition, or with an earlier TTL, it could be removed before the row that it hides.
void MirrorRows::complete_rows(Buffer& buffer) {
  const auto needs_old_row = [&](const Row& row) {
    return row.kind == OperationKind::kUpdate || (row.kind == OperationKind::kDelete && buffer.table->deletes_need_values);
  };
  const auto is_owners = [&](std::string_view column) {
    return buffer.table->deletes_need_values && std::ranges::count(buffer.kept, column) == 0;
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
  JsonDocument old_document;
  JsonDocument new_document;
  std::vector<Row> complete;
  for (Row& row : buffer.rows) {
    const auto known = latest.find(row.key);
    if (row.kind == OperationKind::kUpdate) {
      const std::optional<std::string>& old = known->second;
      if (!old && row.must_exist)
        owner_.report_incomplete(buffer.live_name, "an update left out a TOAST column, and the old row is missing");
      if (!old) continue;
      const JsonValue changed = new_document.parse(object_of_members(row.values));
      for (const JsonValue member : old_document.parse(object_of_members(*old))) {
        if (changed[member.key()].exists() || is_owners(member.key())) continue;
        append_json_string(member.key(), row.values);
        member.append_json(row.values += ':');
        row.values += ',';
      }
    } else if (needs_old_row(row)) {
      row.values = known->second.value_or("");
    }
    if (known != latest.end()) known->second = row.kind == OperationKind::kDelete ? std::nullopt : std::optional(row.values);
    complete.push_back(std::move(row));
  }
  buffer.rows = std::move(complete);
}

void MirrorRows::flush() {
  for (auto& [name, buffer] : std::exchange(buffers_, {})) {
    complete_rows(buffer);
    std::uint64_t version = take_versions(*buffer.table, buffer.rows.size());
    std::string body;
    for (const Row& row : buffer.rows) {
      if (!body.empty() && body.size() + row.key.size() + row.values.size() >= settings_.max_request_size.bytes) {
        server_.insert(name, std::exchange(body, {}), server_.new_token());
      }
      fmt::format_to(std::back_inserter(body), "{{{}{}\"{}\":{},\"{}\":{}}}\n", row.key, row.values, kVersionColumn, version++,
                     kDeletedColumn, row.kind == OperationKind::kDelete ? 1 : 0);
    }
    if (!body.empty()) server_.insert(name, body, server_.new_token());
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
  std::vector<std::string> columns = value_columns(table, {});
  columns.insert(columns.end(), table.key.begin(), table.key.end());
  server_.change_table(fmt::format("INSERT INTO {0} ({1}, {2}, {3}) SELECT {1}, {4}, 1 FROM {0} FINAL WHERE {2} < {5} AND {3} = 0",
                                   server_.qualify(table.name), quoted_columns(columns), kVersionColumn, kDeletedColumn,
                                   take_versions(table, 1, since), since));
}

std::string MirrorRows::match_condition(const MirrorTable& table, const mirror::RowQuery& query) {
  if (query.matches_key) {
    std::string objects;
    for (const std::vector<mirror::Field>& key : query.matches) objects += numbered_object(key_members(table, key), 0);
    return fmt::format("({0}) IN (SELECT {0} FROM {1})", quoted_columns(table.key), parsed_rows(table, table.key, objects));
  }
  std::vector<std::string> conditions;
  for (const std::vector<mirror::Field>& match : query.matches) {
    std::vector<std::string> columns;
    std::string members;
    for (const mirror::Field& field : match) {
      if (!table.columns.contains(field.name)) continue;
      columns.emplace_back(field.name);
      append_field(table, field, members);
    }
    // As text, a null equals a null, and NaN equals NaN.
    conditions.push_back(fmt::format("toString(tuple({0})) IN (SELECT toString(tuple({0})) FROM {1})", quoted_columns(columns),
                                     parsed_rows(table, columns, numbered_object(members, 0))));
  }
  return fmt::format("({})", fmt::join(conditions, " OR "));
}

mirror::RowPage MirrorRows::read(const MirrorTable& table, const mirror::Table& source, const mirror::RowQuery& query,
                                 std::uint64_t since) {
  std::vector<std::string> columns = value_columns(table, source);
  columns.insert(columns.end(), table.key.begin(), table.key.end());
  std::string select = fmt::format("SELECT {} FROM {} FINAL WHERE {} = 0 AND {} >= {}", quoted_columns(columns),
                                   server_.qualify(table.name), kDeletedColumn, kVersionColumn, since);
  if (!query.matches.empty()) select += " AND " + match_condition(table, query);
  if (!query.cursor.empty()) select += " AND " + after_key_condition(table, query.cursor);
  std::size_t limit = query.limit;
  JsonValue rows;
  while (!rows.exists()) {
    try {
      rows = server_.select_by_values(fmt::format("{} ORDER BY {} LIMIT {}", select, quoted_columns(table.key), limit));
    } catch (const RecordError&) {
      if (limit <= 1) throw;  // otherwise the result may have been too large
      limit = std::max<std::size_t>(limit / 8, 1);
    }
  }
  mirror::RowPage page;
  JsonValue last;
  for (const JsonValue row : rows) {
    std::string members;
    for (const JsonValue member : row) {
      if (table.columns.contains(member.key()) && !table.is_sinks_column(member.key())) append_stored_member(table, member, members);
    }
    page.rows.push_back({.id = table.is_keyless() ? std::string(row[kRowIdColumn].text()) : "", .values = object_of_members(members)});
    last = row;
  }
  if (page.rows.size() < limit) return page;
  for (const std::string& column : table.key) append_stored_member(table, last[column], page.cursor);
  page.cursor = numbered_object(page.cursor, 0);
  return page;
}

}  // namespace sluice::clickhouse_sink
