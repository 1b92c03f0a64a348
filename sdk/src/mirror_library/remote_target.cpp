// SPDX-License-Identifier: Apache-2.0
#include "remote_target.hpp"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "block_columns.hpp"

namespace sluice::mirror {
namespace {

constexpr std::size_t kBufferedBytesMax = 1U << 20U;

std::string encode_table_column(const TableColumn& column) {
  return Members()
      .text("name", column.name)
      .text("type", format_type(column.type))
      .flag("key", column.key)
      .flag("not_null", column.not_null)
      .number("key_position", column.key_position)
      .object();
}

Members table_argument(const Table& table) {
  std::string columns;
  for (const TableColumn& column : table.columns) columns.append(columns.empty() ? "" : ",").append(encode_table_column(column));
  return Members().json("table", Members()
                                     .text("name", table.name)
                                     .json("columns", '[' + columns + ']')
                                     .text("staging_for", table.staging_for)
                                     .flag("native_types", table.native_types)
                                     .object());
}

Members write_arguments(const Table& table, const Batch::Location& at) {
  return table_argument(table).text("stream", at.stream).text("topic", at.topic).number("partition", at.partition);
}

std::optional<std::vector<std::string>> optional_texts(JsonValue array) {
  if (array.kind() != JsonKind::kArray) return std::nullopt;
  std::vector<std::string> texts;
  for (const JsonValue item : array) texts.emplace_back(item.text());
  return texts;
}

// [kind, offset, must_exist, key_is_whole_row, is_partial, key, values, row_id, position]
void append_operation(const RowOperation& operation, std::string_view key, std::string_view values, std::string& out) {
  const RowChange* const change = operation.change;
  fmt::format_to(std::back_inserter(out), "[{},{},{},{},{},", static_cast<int>(operation.kind), operation.offset, operation.must_exist,
                 operation.key_is_whole_row, change != nullptr && change->is_partial);
  out.append(key).append(",").append(values);
  append_json_string(operation.row_id, out += ',');
  if (change != nullptr && change->position) {
    append_json_string(change->position->generation, out += ",[");
    fmt::format_to(std::back_inserter(out), ",{},{}]]", change->position->commit, change->position->index);
  } else {
    out += ",null]";
  }
}

// Identifies the key columns if the operation puts a whole row that includes its key.
std::optional<std::string> key_names_of_put(const RowOperation& operation) {
  if (operation.kind != RowOperation::Kind::kPut || (operation.change != nullptr && operation.change->is_partial)) return std::nullopt;
  std::string names;
  if (operation.key_is_whole_row) return names;
  for (const Field& key : operation.key) {
    const auto value = std::ranges::find(operation.values, key.name, &Field::name);
    if (value == operation.values.end()) return std::nullopt;
    std::string key_text;
    std::string value_text;
    key.value.append_json(key_text);
    value->value.append_json(value_text);
    if (key_text != value_text) return std::nullopt;
    append_json_string(key.name, names);
  }
  return names;
}

Predecessor decode_predecessor(JsonValue found) {
  Predecessor earlier;
  for (const JsonValue position : found["applied"]) {
    static_cast<void>(earlier.applied.advance(position["generation"].text(), position["commit"].as_int64().value_or(0),
                                              position["index"].as_int64().value_or(0)));
  }
  for (const JsonValue table : found["tables"]) earlier.tables.emplace_back(table.text());
  for (const JsonValue problem : found["problems"]) {
    earlier.problems.push_back({.table = text_member(problem, "table"),
                                .code = text_member(problem, "code"),
                                .text = text_member(problem, "text"),
                                .found_us = problem["found_us"].as_int64().value_or(0)});
  }
  for (const JsonValue table : found["traced"]) {
    earlier.traced.push_back(
        {.table = text_member(table, "table"), .target = text_member(table, "target"), .source_id = text_member(table, "source_id")});
    for (const JsonValue column : table["column_ids"]) {
      earlier.traced.back().columns.push_back({.id = column.as_int64().value_or(0), .name = std::string(column.key())});
    }
  }
  return earlier;
}

}  // namespace

std::string RemoteTarget::name_of(const SourceName& source) {
  Members arguments;
  arguments.text("stream", source.stream).text("topic", source.topic).text("database", source.database);
  return std::string(channel_.call("name_of", arguments.text("schema", source.schema).text("table", source.table)).text());
}

std::string RemoteTarget::staging_name(const std::string& table) {
  const JsonValue name = channel_.call("staging_name", Members().text("table", table));
  return name.is_null() ? TableTarget::staging_name(table) : std::string(name.text());
}

std::optional<TableFacts> RemoteTarget::inspect(const std::string& table) {
  const JsonValue facts = channel_.call("inspect", Members().text("table", table));
  if (facts.is_null()) return std::nullopt;
  return TableFacts{.identity = text_member(facts, "identity"),
                    .columns = optional_texts(facts["columns"]),
                    .key = optional_texts(facts["key"]),
                    .adds_columns = facts["adds_columns"].as_bool().value_or(false)};
}

void RemoteTarget::create(const Table& table) {
  channel_.call("create", table_argument(table));
}

void RemoteTarget::alter(const Table& table, const ColumnChange& change) {
  channel_.call("alter", table_argument(table)
                             .number("kind", static_cast<int>(change.kind))
                             .json("before", encode_table_column(change.before))
                             .json("after", encode_table_column(change.after)));
}

void RemoteTarget::rename(const Table& from, const std::string& to) {
  channel_.call("rename", table_argument(from).text("to", to));
}

void RemoteTarget::publish(const Table& staging, bool redefines) {
  channel_.call("publish", table_argument(staging).flag("redefines", redefines));
}

void RemoteTarget::drop(const Table& staging) {
  channel_.call("drop", table_argument(staging));
}

bool RemoteTarget::has_more_rows(const Table& table, std::uint64_t count) {
  return channel_.call("has_more_rows", table_argument(table).number("count", count)).as_bool().value_or(true);
}

std::string RemoteTarget::remove(const Table& table) {
  const JsonValue obstacle = channel_.call("remove", table_argument(table));
  return obstacle.is_null() ? TableTarget::remove(table) : std::string(obstacle.text());
}

// The caller reads buffered operations with the columns that it listed last, so it is not asked while there are any.
std::vector<StoredColumn> RemoteTarget::stored_columns(const Table& table) {
  if (!decodes_) return {};
  if (!buffered_.contains(table.name)) {
    const JsonValue columns = channel_.call("stored_columns", table_argument(table));
    decoders_.erase(table.name);
    decoders_.try_emplace(table.name, columns).first->second.leave_notations_to_engine(table);
  }
  return decoders_.at(table.name).engine_columns();
}

void RemoteTarget::append_fields(const Table& table, std::span<const Field> fields, std::string& out) {
  const auto decoder = decoders_.find(table.name);
  if (decoder == decoders_.end()) return append_json_object(fields, out);
  out += '{';
  for (const Field& field : fields) {
    if (&field != fields.data()) out += ',';
    append_json_string(field.name, out);
    out += ':';
    const ColumnDecoder::Column* const column = decoder->second.find(field.name);
    if (column == nullptr) {
      field.value.append_json(out);
    } else if (decoder->second.append(*column, field, out) != values::Fit::kExact) {
      std::string value;
      field.value.append_json(value);
      // The response is always an error.
      channel_.call("reject", table_argument(table).text("column", field.name), value);
    }
  }
  out += '}';
}

void RemoteTarget::write(const Table& table, const RowOperation& operation) {
  append_fields(table, operation.key, key_.erase());
  append_fields(table, operation.values, values_.erase());
  const auto [entry, is_new] = buffered_.try_emplace(table.name);
  Buffered& buffered = entry->second;
  if (is_new) buffered.message = write_arguments(table, operation.location);
  const std::size_t operation_at = buffered.operations.size() + 1;
  append_operation(operation, key_, values_, buffered.operations += is_new ? '[' : ',');
  const std::optional<std::string> key_names = is_new || buffered.puts ? key_names_of_put(operation) : std::nullopt;
  if (is_new && key_names) buffered.puts = Puts{.key_names = *key_names, .lines = {}, .first_end = buffered.operations.size()};
  if (buffered.puts && key_names == buffered.puts->key_names) {
    buffered.puts->lines.append(values_) += '\n';
    buffered.puts->last_at = operation_at;
    ++buffered.puts->count;
  } else {
    buffered.puts.reset();
  }
  if (buffered.operations.size() >= kBufferedBytesMax) send_buffered();
}

bool RemoteTarget::write_block(const Table& table, const RowOperation& first, const BlockRows& rows) {
  const auto found = decoders_.find(table.name);
  if (found == decoders_.end()) return false;
  ColumnDecoder& decoder = found->second;
  BlockColumns columns(rows);
  for (std::size_t i = 0; i < first.values.size(); ++i) {
    const ColumnDecoder::Column* const column = decoder.find(first.values[i].name);
    if (column == nullptr || !columns.add_values(i, *column, decoder)) return false;
  }
  send_buffered();
  Members message = write_arguments(table, first.location);
  message.json("columns", columns.list()).number("first_at", columns.data().size());
  // The engine has checked that the only counter is the position's index.
  const auto index = std::ranges::find(rows.block.shape().payload, blocks::Piece::Kind::kCounter, &blocks::Piece::kind);
  message.number("last_number", index->number + (std::uint64_t{rows.first + rows.count - 1} * index->step));
  append_fields(table, first.key, key_.erase());
  append_fields(table, first.values, values_.erase());
  append_operation(first, key_, values_, columns.data() += '[');
  return channel_.call("write_columns", message, columns.data() += ']').as_bool().value_or(false);
}

void RemoteTarget::send_buffered() {
  for (auto& [table, buffered] : std::exchange(buffered_, {})) {
    std::string& data = buffered.operations += ']';
    if (const std::optional<Puts>& puts = buffered.puts; puts && puts->count > 1) {
      buffered.message.json("puts", Members()
                                        .number("count", puts->count)
                                        .number("first_end", puts->first_end)
                                        .number("last_at", puts->last_at)
                                        .number("lines_at", data.size())
                                        .object());
      data += puts->lines;
    }
    channel_.call("write", buffered.message, data);
  }
}

void RemoteTarget::flush() {
  send_buffered();
  take_remote_reports(channel_.call("flush"));
}

void RemoteTarget::rollback() {
  buffered_.clear();
  channel_.call("rollback");
}

void RemoteTarget::take_remote_reports(JsonValue reports) {
  for (const JsonValue report : reports) report_incomplete(text_member(report, "table"), text_member(report, "reason"));
}

RowPage RemoteTarget::read(const Table& table, const RowQuery& query) {
  std::string matches = "[";
  for (const std::vector<Field>& match : query.matches) append_fields(table, match, matches.append(matches.size() > 1 ? "," : ""));
  const JsonValue found = channel_.call(
      "read", table_argument(table).flag("matches_key", query.matches_key).text("cursor", query.cursor).number("limit", query.limit),
      matches += ']');
  RowPage page{.cursor = text_member(found, "cursor")};
  for (const JsonValue row : found["rows"]) page.rows.push_back({.id = text_member(row, "id"), .values = text_member(row, "values")});
  return page;
}

std::optional<std::string> RemoteTarget::read_state(const std::string& key) {
  const JsonValue value = channel_.call("read_state", Members().text("key", key));
  return value.is_null() ? std::nullopt : std::optional(std::string(value.text()));
}

void RemoteTarget::write_state(const std::string& key, const std::optional<std::string>& value) {
  channel_.call("write_state", Members().text("key", key).flag("has_value", value.has_value()), value ? std::string_view(*value) : "");
}

std::optional<Predecessor> RemoteTarget::predecessor(const Assignment& partition) {
  const JsonValue found = channel_.call(
      "predecessor", Members().text("stream", partition.stream()).text("topic", partition.topic()).number("index", partition.partition()));
  return found.is_null() ? std::nullopt : std::optional(decode_predecessor(found));
}

}  // namespace sluice::mirror
