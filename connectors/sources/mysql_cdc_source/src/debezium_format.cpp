// SPDX-License-Identifier: Apache-2.0
#include "debezium_format.hpp"

#include <bit>

#include <sluice/values/bytes.hpp>

#include "connectors/lib/debezium/shared_topics.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr auto kDebeziumSource = std::to_array<debezium::SourceField>({{"string", "table", true},
                                                                       {"int64", "server_id"},
                                                                       {"string", "gtid", true},
                                                                       {"string", "file"},
                                                                       {"int64", "pos"},
                                                                       {"int32", "row"},
                                                                       {"int64", "thread", true},
                                                                       {"string", "query", true}});

debezium::Column debezium_type(const Column& column) {
  using To = debezium::Type;
  constexpr std::array kIntegers{To::kInt8, To::kInt16, To::kInt32, To::kInt64, To::kUnsigned64};
  const auto length = static_cast<std::int32_t>(column.length);
  switch (column.type) {
    case Type::kInteger:
      return {.type = kIntegers.at(static_cast<std::size_t>(std::bit_width(column.length - (column.is_unsigned ? 0 : 1)))),
              .precision = 20};
    case Type::kDecimal:
      return {.type = To::kDecimal, .precision = length, .scale = static_cast<std::int32_t>(column.scale)};
    case Type::kFloat:
      return {.type = column.declared_type.starts_with("float(") ? To::kWidenedFloat : To::kFloat};
    case Type::kDouble:
      return {.type = To::kDouble};
    case Type::kBit:
      return {.type = length == 1 ? To::kBool : To::kPaddedBits, .precision = length};
    case Type::kYear:
      return {.type = To::kInt32, .logical_name = "time.Year"};
    case Type::kDate:
      return {.type = To::kDate};
    case Type::kTime:
      return {.type = To::kTime, .precision = 6};  // 838 hours of milliseconds would overflow
    case Type::kDateTime:
      return {.type = To::kTimestamp, .precision = length};
    case Type::kTimestamp:
      return {.type = To::kZonedTimestamp, .precision = length};
    case Type::kEnum:
      return {.logical_name = "data.Enum"};
    case Type::kSet:
      return {.logical_name = "data.EnumSet"};
    case Type::kJson:
      return {.type = To::kCompactJson, .logical_name = "data.Json"};
    case Type::kGeometry:
      return {.type = column.declared_type == "point" ? To::kMysqlPoint : To::kMysqlGeometry};
    default:
      return {.type = column.holds_bytes() ? To::kBytes : To::kText};
  }
}

// Converts the catalog's spelling of a default to that of a row's value.
std::optional<std::string> default_as_value(const Column& column, const std::string& text) {
  if (column.type == Type::kBit && text.starts_with("b'")) return fmt::format("{:0>{}}", text.substr(2, text.size() - 3), column.length);
  const bool has_date = column.type == Type::kDate || column.type == Type::kDateTime || column.type == Type::kTimestamp;
  if (has_date && (sql::is_zero_date(text) || lower_case(text).starts_with("current_timestamp"))) {
    // Debezium reads CURRENT_TIMESTAMP as the epoch, which is the zero value of a TIMESTAMP. It gives a nullable column no zero default.
    if (column.nullable && (column.type == Type::kTimestamp || sql::is_zero_date(text))) return std::nullopt;
    return "1970-01-01";
  }
  if (!column.holds_bytes()) return text;
  std::string bytes = "\\x";
  if (text.starts_with("0x")) return bytes + lower_case(text.substr(2));
  values::append_hex(text, bytes);
  return bytes;
}

std::vector<debezium::Column> debezium_columns(const Columns& columns) {
  std::vector<debezium::Column> described;
  for (const Column& column : columns) {
    debezium::Column& out = described.emplace_back(debezium_type(column));
    out.name = column.name;
    out.nullable = column.nullable || out.type == debezium::Type::kMysqlGeometry;
    out.key_position = column.key_position;
    if (column.default_value) out.constant_default = default_as_value(column, *column.default_value);
    for (const std::string& label : column.labels) {
      std::string& list = out.labels ? out.labels->append(",") : out.labels.emplace();
      for (const char c : label) list.append(c == ',' ? "\\" : "").push_back(c);
    }
  }
  return described;
}

}  // namespace

std::shared_ptr<cdc::Encoder> debezium_encoder(const CaptureParts& parts, const Layout& table) {
  State& state = parts.progress.state;
  return std::make_shared<debezium::TableEncoder>(
      parts.settings,
      debezium::Table{.connector = "mysql",
                      .source_fields = kDebeziumSource,
                      .database = table.name.database,
                      .id = {table.name.database, table.name.table},
                      .columns = debezium_columns(table.columns),
                      .generation = fmt::format("{}-{}", state.capture->generation, state.capture->fork)},
      std::bind_front(note_loss, std::ref(state), table.name));
}

void write_debezium_source(const Stamp& stamp, const Bookmark& last, JsonWriter& json) {
  const bool is_snapshot = stamp.file.empty();
  cdc::write_number(R"("server_id")", stamp.server_id, json);
  if (stamp.gtid.empty()) {
    json.raw_members(R"({"gtid":null})");
  } else {
    json.raw_key(R"("gtid")").string(stamp.gtid);
  }
  json.raw_key(R"("file")").string(is_snapshot ? last.file : stamp.file);
  cdc::write_number(R"("pos")", is_snapshot ? last.offset : stamp.offset, json);
  cdc::write_number(R"("row")", stamp.row, json);
  if (stamp.thread == 0) {
    json.raw_members(R"({"thread":null})");
  } else {
    cdc::write_number(R"("thread")", stamp.thread, json);
  }
  json.raw_members(R"({"query":null})");
}

void note_dropped(const CaptureParts& parts, const TableName& table) {
  if (!parts.settings.is_debezium()) return;
  parts.progress.state.edit().dropped.report(parts.context, parts.settings, debezium::TableId{table.database, table.table}.label());
}

void show_shared_topics(const CaptureParts& parts, cdc::StatusBoard::Conditions& conditions) {
  const auto& capture = parts.progress.state.capture;
  if (!capture) return;
  std::vector<debezium::TableId> names;
  names.reserve(capture->tables.size());
  for (const auto& [name, table] : capture->tables) names.push_back({name.database, name.table});
  debezium::show_shared_topics(parts.settings, names, conditions);
  for (const auto& [name, table] : capture->tables) {
    if (table->unsent.empty()) continue;
    const std::string label = debezium::TableId{name.database, name.table}.label();
    const std::string command = cdc::snapshot_command(parts.context.connector_key(), parts.selection.label(name));
    cdc::add_condition(conditions, label,
                       {"debezium.no_events", fmt::format("rows of table {} may have changed without events: {}", label, table->unsent),
                        fmt::format("Debezium sends none either. If a consumer keeps a copy of the table, run {}.", command)},
                       Severity::kInfo);
  }
}

void note_loss(State& state, const TableName& table, const std::string& column, debezium::Loss loss) {
  const auto known = state.table(table);
  if (known && known->losses.is_new(column, loss)) state.update(table, [&](TableState& t) { t.losses.add(column, loss); });
}

}  // namespace sluice::mysql_cdc
