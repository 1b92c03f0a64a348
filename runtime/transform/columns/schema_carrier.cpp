// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/columns/schema_carrier.hpp"

#include <algorithm>
#include <charconv>
#include <stdexcept>

#include <sluice/change/postgres_oids.hpp>

#include "codec/value/json.hpp"
#include "runtime/transform/columns/originals.hpp"
#include "runtime/transform/steps/record_facts.hpp"

namespace sluice::transform {
namespace {

constexpr std::size_t kCarriedBytesMax = 2U << 20;

std::string_view described_in(const HeadersView& headers, std::string_view name) {
  return as_text(headers.find(name).value_or(Bytes()));
}

std::string_view database_columns_in(const HeadersView& headers) {
  const std::string_view columns = described_in(headers, cdc::kColumnsHeader);
  return columns.empty() ? described_in(headers, cdc::kConnectColumnsHeader) : columns;
}

// Tests in one pass for every header that SchemaCarrier reads. Most records have none of them.
bool has_table_header(const HeadersView& headers) {
  return std::ranges::any_of(headers, [](const HeaderView& header) {
    return header.name == cdc::kTableSchemaHeader || header.name == cdc::kColumnsHeader || header.name == cdc::kConnectColumnsHeader ||
           header.name == cdc::kTypesHeader || header.name == cdc::kTableHeader;
  });
}

// An invalid header describes nothing.
TableSchema parse_carried_schema(std::string_view text, bool is_from_database) {
  if (!is_from_database) {
    try {
      return parse_table_schema(text);
    } catch (const std::invalid_argument&) {
      return {};
    }
  }
  Arena arena;
  TableSchema table;
  const Value columns = parse_json(text, arena).value_or(Value());
  for (const auto& [name, entry] : columns.fields()) {
    const auto item = [items = entry.items()](std::size_t i) { return i < items.size() ? items[i].text() : std::string_view(); };
    const Type type = type_of_column(item(0), item(1), item(3), item(4));
    table.columns.push_back({.name = std::string(name), .type = type, .key = item(2) == "1", .not_null = item(5) == "1"});
    const std::string_view position = item(6);
    std::from_chars(position.data(), position.data() + position.size(), table.columns.back().key_position);
  }
  return table;
}

// A masked enum or interval is no value of its type, so its column becomes text. The result is empty if there is no such column.
Result<std::string> with_written_columns_as_text(std::string_view header, std::span<const ColumnEdit> edits) {
  constexpr std::size_t kFullItems = 7;  // an enum's labels follow them
  const TableSchema original = parse_carried_schema(header, /*is_from_database=*/true);
  TableSchema written = original;
  for (TableColumn& column : written.columns) column.type = {.kind = TypeKind::kOther};
  static_cast<void>(apply_column_edits(edits, {.describes_inner_rows = true}, written));
  Arena arena;
  const Value columns = parse_json(header, arena).value_or(Value());
  bool differs = false;
  for (const TableColumn& column : original.columns) {
    const TableColumn* const result = written.find(column.name);
    if (result == nullptr || (result->type.kind != TypeKind::kUnknown && result->type.kind != TypeKind::kString)) continue;
    Value* const entry = columns.find(column.name);
    if (entry == nullptr || entry->items().size() < kFullItems) continue;
    const std::string_view name = entry->items()[0].text();
    const bool is_mariadb_type = name.starts_with("mysql:inet") || name == "mysql:uuid";
    if (column.type.kind != TypeKind::kOther && entry->items().size() == kFullItems && !is_mariadb_type) continue;
    entry->truncate(kFullItems);
    const std::span<Value> items = entry->items();
    items[0] = items[3] = Value::integer(arena, oid::kText);
    items[1] = items[4] = Value::number("-1");
    differs = true;
  }
  std::string text;
  if (differs) SLUICE_CHECK(write_json(columns, text));
  return text;
}

// A type that the description has stays, because a later step or the user has chosen it.
std::string completed_description(std::string_view text, const TableSchema& known) {
  const TableSchema given = parse_carried_schema(text, /*is_from_database=*/false);
  TableSchema table = given;
  for (const TableColumn& column : known.columns) {
    const auto found = std::ranges::find(table.columns, column.name, &TableColumn::name);
    if (found == table.columns.end()) {
      table.columns.push_back(column);
    } else if (found->type.kind == TypeKind::kUnknown) {
      found->type = column.type;
    }
  }
  return given.columns.empty() || table == given ? std::string(text) : format_table_schema(table);
}

}  // namespace

void SchemaCarrier::add_step(const Value& step) {
  read_column_edits(step, edits_);
  has_opaque_step_ = std::ranges::count(edits_, ColumnEdit::Action::kOpaque, &ColumnEdit::action) > 0;
}

void SchemaCarrier::set_formats(bool keeps_input, bool keeps_output) {
  keeps_input_ = keeps_input;
  keeps_output_ = keeps_output;
}

void SchemaCarrier::describe_known_fields() {
  known_fields_ = columns_known_from(edits_);
  if (!known_fields_.columns.empty()) known_fields_text_ = format_table_schema(known_fields_);
}

SchemaCarrier::Input SchemaCarrier::read(const Event& event, std::string_view decoded_types, Arena& arena) const {
  Input input{.decoded_types = decoded_types};
  const Value* const added = event.loaded_metadata.find("headers");
  if (added == nullptr && !has_table_header(event.source->headers)) return input;
  const auto has = [&](std::string_view name) {
    return event.source->headers.find(name) || (added != nullptr && added->find(name) != nullptr);
  };
  if (edits_.empty() || !(has(cdc::kColumnsHeader) || has(cdc::kConnectColumnsHeader) || has(cdc::kTypesHeader))) return input;
  const Value* const source = event.value.find("source");
  input.is_change_event = event.value.find("op") != nullptr && source != nullptr && source->is(Kind::kObject);
  if (has_opaque_step_) input.row = event.value.clone(arena);
  return input;
}

const SchemaCarrier::Edited& SchemaCarrier::edited(std::string_view text, bool is_from_database, EditedRow row) {
  key_ = {static_cast<char>(is_from_database), static_cast<char>(row.describes_inner_rows), static_cast<char>(row.was_unwrapped)};
  key_ += text;
  if (const auto found = known_.find(key_); found != known_.end()) return found->second;
  if (known_bytes_ > kCarriedBytesMax) {
    known_.clear();
    known_bytes_ = 0;
  }
  known_bytes_ += key_.size();
  const TableSchema original = parse_carried_schema(text, is_from_database);
  Edited result{.table = original};
  result.has_opaque_step = apply_column_edits(edits_, row, result.table);
  result.differs = result.table != original;
  result.text = format_table_schema(result.table);
  return known_[key_] = std::move(result);
}

std::string_view SchemaCarrier::description(const Input& input, const Event& event, const HeadersView& headers, Arena& arena) {
  const std::string_view own = described_in(headers, cdc::kTableSchemaHeader);
  if (own != described_in(event.source->headers, cdc::kTableSchemaHeader)) return own;  // a step has set it
  if (!keeps_output_ || event.outbox_message) return {};
  const std::string_view database = database_columns_in(headers);
  const std::string_view older = database.empty() ? described_in(headers, cdc::kTypesHeader) : database;
  std::string_view current = keeps_input_ ? own : std::string_view();
  if (older.empty() && !keeps_input_) current = input.decoded_types;
  if (current.empty() && (event.tombstone || older.empty() || edits_.empty())) return {};
  if (edits_.empty() && keeps_input_) return current;
  const bool is_from_database = current.empty() && !database.empty();
  const EditedRow row{.describes_inner_rows = is_from_database && (input.is_change_event || event.unwrapped),
                      .was_unwrapped = event.unwrapped};
  if (row.describes_inner_rows && !row.was_unwrapped) return {};
  const Edited& result = edited(current.empty() ? older : current, is_from_database, row);
  if (older.empty()) return result.has_opaque_step || result.table.columns.empty() ? std::string_view() : result.text;
  // Without a header of its own, the record has the older one, which is right for the columns that have kept their values.
  std::optional<TableSchema> checked;
  const Value* before = row.was_unwrapped ? input.row.find("after") : &input.row;
  if (row.was_unwrapped && (before == nullptr || before->is(Kind::kNull))) before = input.row.find("before");
  for (std::size_t i = 0; result.has_opaque_step && i < result.table.columns.size(); ++i) {
    const std::string& name = result.table.columns[i].name;
    const Value* const now = event.value.find(name);
    const Value* const old = before != nullptr ? before->find(name) : nullptr;
    const bool is_null = now == nullptr || now->is(Kind::kNull);
    if (is_null ? !result.table.columns[i].not_null : old != nullptr && is_same_content(*old, *now)) continue;
    if (!checked) checked = result.table;
    checked->columns[i].not_null = false;
    if (!is_null) checked->columns[i].type = {};
  }
  if (checked) return arena.copy(format_table_schema(*checked));
  return result.differs ? result.text : current;
}

std::string_view SchemaCarrier::with_known_fields(std::string_view text, const Event& event, const HeadersView& headers) {
  if (known_fields_text_.empty() || !keeps_output_ || event.outbox_message) return text;
  if (text.empty()) {
    // A description would override an older header, and sinks would take it for that of a change event's rows.
    const bool has_older = !database_columns_in(headers).empty() || !described_in(headers, cdc::kTypesHeader).empty();
    const bool is_row = !event.tombstone && event.value.is(Kind::kObject) && !is_change_event(event);
    return is_row && !has_older ? std::string_view(known_fields_text_) : text;
  }
  if (const auto found = completed_.find(text); found != completed_.end()) return found->second;
  if (completed_bytes_ > kCarriedBytesMax) {
    completed_.clear();
    completed_bytes_ = 0;
  }
  completed_bytes_ += text.size() + known_fields_text_.size();
  return completed_.emplace(text, completed_description(text, known_fields_)).first->second;
}

// It ignores the payload, so that a table's markers agree with its events.
Result<std::string_view> SchemaCarrier::mirrored_columns(const HeadersView& headers) {
  if (edits_.empty() || !headers.find(cdc::kTableHeader) ||
      std::ranges::count(edits_, ColumnEdit::Action::kUnwrap, &ColumnEdit::action) > 0)
    return std::string_view();
  const std::string_view header = described_in(headers, cdc::kColumnsHeader);
  if (const auto found = mirrored_.find(header); found != mirrored_.end()) return std::string_view(found->second);
  if (mirrored_bytes_ > kCarriedBytesMax) {
    mirrored_.clear();
    mirrored_bytes_ = 0;
  }
  mirrored_bytes_ += header.size();
  SLUICE_TRY(std::string text, with_written_columns_as_text(header, edits_));
  return std::string_view(mirrored_.emplace(header, std::move(text)).first->second);
}

Result<void> SchemaCarrier::describe(const Input& input, const Event& event, RecordView& output, Arena& arena) {
  std::string_view text;
  std::string_view columns;
  if (!input.decoded_types.empty() || has_table_header(output.headers)) {
    text = with_known_fields(description(input, event, output.headers, arena), event, output.headers);
    SLUICE_TRY(columns, mirrored_columns(output.headers));
    if (columns.empty() && text == described_in(output.headers, cdc::kTableSchemaHeader)) return {};
  } else {
    text = with_known_fields({}, event, {});
    if (text.empty()) return {};
  }
  headers_.clear();
  for (HeaderView header : output.headers) {
    if (header.name == cdc::kColumnsHeader && !columns.empty()) header.value = as_bytes(columns);
    if (header.name != cdc::kTableSchemaHeader) SLUICE_CHECK(headers_.add(header));
  }
  if (!text.empty()) SLUICE_CHECK(headers_.add(cdc::kTableSchemaHeader, as_bytes(text)));
  output.headers = HeadersView::from_checked(as_bytes(arena.copy(as_text(headers_.view().encoded()))));
  return {};
}

}  // namespace sluice::transform
