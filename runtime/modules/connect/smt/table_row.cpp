// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/table_row.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sluice/change/column_options.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/change/table.hpp>

#include "codec/binary/connect_types.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/connect/smt/converter.hpp"
#include "runtime/modules/formats/debezium_columns.hpp"

namespace sluice::smt {
namespace {

struct RowField {
  std::string_view name{};
  const Schema* schema = nullptr;
  Value value{};
  bool is_key = false;
};
using RowFields = std::vector<RowField>;

// Chooses the column types, and converts values to the text that a database reads.
struct RowTypes {
  bool knows_debezium = false;
  bool is_mysql = false;

  // "Date" for io.debezium.time.Date. Empty if the connector treats the schema as its underlying type.
  [[nodiscard]] std::string_view logical_name(const Schema& schema) const {
    const std::string_view name = schema.name.value_or("");
    const bool is_known = name.starts_with("org.apache.kafka.connect.data.") || (knows_debezium && name.starts_with("io.debezium."));
    return is_known ? name.substr(name.rfind('.') + 1) : "";
  }

  [[nodiscard]] std::string decimal_type(const Schema& schema) const {
    constexpr int kOpenDigits = 38;  // mysql_sink makes that 65
    constexpr int kMysqlScaleMax = 30;
    const int scale = parse_number<int>(format::member(schema.parameters, "scale").text()).value_or(-1);
    const int digits = parse_number<int>(format::member(schema.parameters, "connect.decimal.precision").text()).value_or(0);
    if (scale < 0 || scale > kMysqlScaleMax) return "decimal";
    if (knows_debezium && digits >= std::max(scale, 1) && digits <= 65) return fmt::format("decimal({},{})", digits, scale);
    return is_mysql ? fmt::format("decimal({},{})", kOpenDigits, scale) : "decimal";
  }

  // In the syntax of docs/reference/column-types.md.
  [[nodiscard]] std::string type_text(const Schema& schema) const {
    static const std::map<std::string_view, std::string_view> kTypes = {{"int8", "int16"},
                                                                        {"bytes", "binary"},
                                                                        {"map", "json"},
                                                                        {"struct", "json"},
                                                                        {"Json", "json"},
                                                                        {"Uuid", "uuid"},
                                                                        {"VariableScaleDecimal", "decimal"},
                                                                        {"Date", "date"},
                                                                        {"IsoDate", "date"},
                                                                        {"Time", "time"},
                                                                        {"MicroTime", "time"},
                                                                        {"NanoTime", "time"},
                                                                        {"IsoTime", "time"},
                                                                        {"Timestamp", "timestamp"},
                                                                        {"MicroTimestamp", "timestamp"},
                                                                        {"NanoTimestamp", "timestamp"},
                                                                        {"IsoTimestamp", "timestamp"},
                                                                        {"ZonedTimestamp", "timestamptz"},
                                                                        {"MicroDuration", "other"},
                                                                        {"NanoDuration", "other"},
                                                                        {"Bits", "other"},
                                                                        {"Point", "other"},
                                                                        {"Geometry", "other"},
                                                                        {"Geography", "other"}};
    if (schema.name == kDecimalName) return decimal_type(schema);
    if (schema.type == Type::kArray) return schema.items->items != nullptr ? "json" : fmt::format("list<{}>", type_text(*schema.items));
    for (const std::string_view name : {logical_name(schema), type_name(schema.type)}) {
      if (const auto found = kTypes.find(name); found != kTypes.end()) return std::string(found->second);
    }
    return std::string(type_name(schema.type));
  }

  // An item of cdc::kColumnOptionsHeader.
  [[nodiscard]] Value column_options(const RowField& field, Arena& arena) const {
    const Schema& schema = *field.schema;
    Value options = Value::object();
    if (!field.is_key && !is_null(schema.fallback)) options.append(arena, "default", text_value(schema, schema.fallback, arena));
    const std::string_view name = is_mysql ? "" : logical_name(schema);
    if (name == "ZonedTime") options.append(arena, "postgres_type", Value::integer(arena, std::int64_t{oid::kTimeTz}));
    if (name == "Xml") options.append(arena, "postgres_type", Value::integer(arena, std::int64_t{oid::kXml}));
    if (name.ends_with("Duration")) options.append(arena, "postgres_type", Value::integer(arena, std::int64_t{oid::kInterval}));
    return options;
  }

  [[nodiscard]] Value text_value(const Schema& schema, const Value& value, Arena& arena) const {
    format::check_limits(0, arena);
    if (is_null(value) || schema.name == kDecimalName) return value;
    const std::string_view name = logical_name(schema).empty() ? "" : *schema.name;
    format::ConnectType logical = format::ConnectType::named(name, schema.parameters);
    if (logical.meaning == format::ConnectType::Meaning::kJson) return value;
    if (!logical && schema.type == Type::kBytes) logical.meaning = format::ConnectType::Meaning::kBytes;
    Value out = value.is(Kind::kObject) ? Value::object() : Value::array();
    if (logical || !value.is_container() || (schema.type == Type::kMap && value.is(Kind::kArray))) {
      out = format::decode_connect_type(logical, Converter{.use_default = false}.to_json(&schema, value, arena), arena);
    } else {
      for (const Value& item : value.items()) out.push(arena, text_value(*schema.items, item, arena));
      for (const Field& field : value.fields()) {
        const Schema& inner = schema.type == Type::kStruct ? schema.require(field.name) : *schema.items;
        out.append(arena, field.name, text_value(inner, field.value, arena));
      }
    }
    if (logical || name.empty()) return out;
    return format::decode_debezium_value(name, out, is_mysql ? format::DebeziumSource::kMysql : format::DebeziumSource::kOther, arena);
  }
};

class TableRowFormat {
 public:
  explicit TableRowFormat(Settings& settings)
      : types_{.knows_debezium = settings.choice("style", {"confluent", "debezium"}) == "debezium",
               .is_mysql = settings.choice("dialect", {"postgres", "mysql"}) == "mysql"},
        table_(settings.text("table", "${topic}")),
        database_(settings.text("database")),
        key_mode_(settings.choice("key", {"none", "record_key", "record_value", "kafka"})),
        key_fields_(settings.list("key_fields")),
        included_(settings.list("include")),
        excluded_(settings.list("exclude")),
        deletes_(settings.flag("deletes", false)),
        quotes_names_(settings.flag("quote_names", true)),
        use_default_(settings.use_default()) {
    if (key_mode_ == "kafka" && key_fields_.empty()) key_fields_ = {"__connect_topic", "__connect_partition", "__connect_offset"};
    if (key_mode_ == "kafka" && key_fields_.size() != 3)
      settings.reject("key_fields", "must name the three columns for the topic, the partition and the offset");
    if (deletes_ && key_mode_ != "record_key" && (key_mode_ != "record_value" || !types_.knows_debezium))
      settings.reject("deletes", R"(needs key = "record_key")");
  }

  void operator()(Message& message) {
    Datum row = message.value;
    bool is_delete = is_null(row.value);
    if (!is_delete && (row.schema == nullptr || row.schema->type != Type::kStruct))
      throw DataError("a table row needs a struct with a schema; use AvroConverter, or JsonConverter with schemas.enable");
    Value source;
    if (types_.knows_debezium) {
      message.is_dropped = !open_debezium_event(row, source, is_delete);
      if (message.is_dropped) return;
    } else if (is_delete && !deletes_) {
      throw DataError(
          "the record has no value, and deletes are not enabled; set delete.enabled=true, or drop deletes with "
          "delete.tombstone.handling.mode=drop in the transform that unwraps the events");
    }
    RowFields fields = key_of(message, row);
    if (!is_delete) add_values(message, row, fields);
    if (fields.empty()) throw DataError("the record has no field for a column");
    Value key = Value::object();
    Value values = Value::object();
    for (RowField& field : fields) {
      if (!quotes_names_ && (!types_.is_mysql || types_.knows_debezium)) field.name = message.arena.copy(lower_case(field.name));
      const Value value = types_.text_value(*field.schema, field.value, message.arena);
      values.append(message.arena, field.name, value);
      if (field.is_key) key.append(message.arena, field.name, value);
    }
    const auto json = [&](const Value& object) { return tagged(Type::kBytes, Value::bytes(message.arena.copy(format::to_json(object)))); };
    message.headers = {{cdc::kTableSchemaHeader, describe_table(table_name(message.topic, source), fields)},
                       {cdc::kValuesHeader, "postgres_text"}};
    add_column_options(fields, message);
    message.key = {.value = key.fields().empty() ? Value() : json(key)};
    message.value = {.value = is_delete ? Value() : json(values)};
  }

 private:
  // Replaces an envelope with its row. Returns false for a record that Debezium's sink skips.
  [[nodiscard]] bool open_debezium_event(Datum& row, Value& source, bool& is_delete) const {
    if (is_delete) return deletes_ && key_mode_ == "record_key" && !table_.contains("${source.");
    const std::string_view name = row.schema->name.value_or("");
    if (name.contains("SchemaChangeValue")) return false;
    if (name.ends_with("CloudEvents.Envelope")) throw DataError("CloudEvents are not supported");
    if (!name.ends_with(".Envelope") && (row.schema->name || row.schema->find("op") == nullptr)) return true;
    const std::string_view operation = row.get("op", false).text();
    is_delete = operation == "d";
    if (operation == "t" || (is_delete && !deletes_)) return false;
    source = format::member(row.value, "source");
    const std::string_view image = is_delete ? "before" : "after";
    row = {&row.schema->require(image), row.get(image, false)};
    if (is_null(row.value) && !is_delete) throw DataError("the change event has no row in \"after\"");
    return true;
  }

  void add_column_options(const RowFields& fields, Message& message) const {
    const auto is_plain = [](const RowField& field) { return is_null(field.schema->fallback) && !field.schema->name; };
    if (std::ranges::all_of(fields, is_plain)) return;
    Value columns = Value::array();
    for (const RowField& field : fields) columns.push(message.arena, types_.column_options(field, message.arena));
    if (std::ranges::all_of(columns.items(), [](const Value& options) { return options.fields().empty(); })) return;
    message.headers.emplace_back(cdc::kColumnOptionsHeader, message.arena.copy(format::to_json(columns)));
  }

  // An entry is FIELD or TOPIC:FIELD.
  [[nodiscard]] bool is_selected(std::string_view topic, std::string_view field) const {
    const auto names_field = [&](std::string_view entry) {
      return entry == field || (entry.size() == topic.size() + 1 + field.size() && entry == fmt::format("{}:{}", topic, field));
    };
    return (included_.empty() || std::ranges::any_of(included_, names_field)) && std::ranges::none_of(excluded_, names_field);
  }

  [[nodiscard]] RowFields key_of(const Message& message, const Datum& row) const {
    static const Schema kTopic{.type = Type::kString};
    static const Schema kPartition{.type = Type::kInt32};
    static const Schema kOffset{.type = Type::kInt64};
    if (key_mode_ == "none") return {};
    if (key_mode_ == "kafka") {
      return {{key_fields_[0], &kTopic, string_value(message.topic), true},
              {key_fields_[1], &kPartition, integer_value(Type::kInt32, message.partition, message.arena), true},
              {key_fields_[2], &kOffset, integer_value(Type::kInt64, static_cast<std::int64_t>(message.offset), message.arena), true}};
    }
    const Datum& holder = key_mode_ == "record_key" ? message.key : row;
    if (holder.schema == nullptr || is_null(holder.value))
      throw DataError(fmt::format("the primary key comes from the {}, which is null or has no schema", key_mode_));
    if (holder.schema->type != Type::kStruct) {
      if (holder.schema->items != nullptr || key_fields_.size() != 1)
        throw DataError("a key that is no struct must be a single value, and needs exactly one name for its column");
      return {{key_fields_.front(), holder.schema, holder.value, true}};
    }
    Names names = key_fields_;
    for (const Member& member : holder.schema->members) {
      if (key_fields_.empty() && (!types_.knows_debezium || is_selected(message.topic, member.name))) names.push_back(member.name);
    }
    RowFields key;
    for (const std::string_view name : names) key.push_back({name, &holder.schema->require(name), holder.get(name, use_default_), true});
    return key;
  }

  // Debezium's sink puts the key first. Confluent's keeps the value's order, and ends with the other key fields by name.
  void add_values(const Message& message, const Datum& row, RowFields& fields) const {
    RowFields key = types_.knows_debezium || key_mode_ == "kafka" ? RowFields() : std::exchange(fields, {});
    const auto leading = std::ssize(fields);
    const Value values = row.copy_fields(use_default_, message.arena);
    for (std::size_t i = 0; i < row.schema->members.size(); ++i) {
      const auto& [name, schema] = row.schema->members[i];
      if (std::ranges::count(fields.begin(), fields.begin() + leading, name, &RowField::name) > 0) continue;
      if (const auto in_key = std::ranges::find(key, name, &RowField::name); in_key != key.end()) {
        fields.push_back(*in_key);
        key.erase(in_key);
      } else if (is_selected(message.topic, name)) {
        fields.push_back({name, schema, values.fields()[i].value});
      }
    }
    std::ranges::sort(key, {}, &RowField::name);
    fields.insert(fields.end(), key.begin(), key.end());
  }

  // TABLE or SCHEMA.TABLE.
  [[nodiscard]] std::string table_name(std::string_view topic, const Value& source) const {
    constexpr std::string_view kTopic = "${topic}";
    constexpr std::string_view kSource = "${source.";
    std::string name;
    for (std::string_view rest = table_; !rest.empty();) {
      std::size_t length = 1;
      if (rest.starts_with(kTopic)) {
        length = kTopic.size();
        for (const char c : topic) name += c == '.' && types_.knows_debezium ? '_' : c;
      } else if (types_.knows_debezium && rest.starts_with(kSource) && rest.contains('}')) {
        length = rest.find('}') + 1;
        const Value part = format::member(source, rest.substr(kSource.size(), length - kSource.size() - 1));
        if (!part.is(Kind::kString))
          throw DataError(fmt::format("the table's name needs {}, which the record does not have", rest.substr(0, length)));
        name += part.text();
      } else {
        name += rest.front();
      }
      rest.remove_prefix(length);
    }
    if (!quotes_names_ && !types_.is_mysql) name = lower_case(name);
    const auto dots_max = types_.is_mysql ? 0 : 1;
    if (std::ranges::count(name, '.') > dots_max && name.starts_with(fmt::format("{}.", database_))) name.erase(0, database_.size() + 1);
    if (std::ranges::count(name, '.') > dots_max || name.empty() || name.starts_with('.') || name.ends_with('.'))
      throw DataError(fmt::format("\"{}\" is not a table of this database; route the topic to a name without dots", clean_text(name, 200)));
    return name;
  }

  // Valid until the next call.
  [[nodiscard]] std::string_view describe_table(const std::string& name, const RowFields& fields) {
    std::string shape = name;
    for (const RowField& field : fields)
      fmt::format_to(std::back_inserter(shape), "\xFF{}\xFF{:d}{}", field.name, field.is_key, types_.type_text(*field.schema));
    if (shape == last_shape_) return last_description_;
    TableSchema table{.name = name};
    for (const RowField& field : fields)
      table.columns.push_back({.name = std::string(field.name), .type = parse_type(types_.type_text(*field.schema)), .key = field.is_key});
    std::string text = format_table_schema(table);
    if (parse_table_schema(text).columns.size() != fields.size()) throw DataError("the description of the table is larger than 32 KiB");
    last_shape_ = std::move(shape);
    return last_description_ = std::move(text);
  }

  RowTypes types_;
  std::string_view table_;
  std::string_view database_;
  std::string_view key_mode_;
  Names key_fields_;
  Names included_;
  Names excluded_;
  bool deletes_;
  bool quotes_names_;
  bool use_default_;
  std::string last_shape_;
  std::string last_description_;
};

}  // namespace

std::function<void(Message&)> read_table_row_format(Settings& settings) {
  (void)settings.require("type");
  TableRowFormat rows(settings);
  settings.finish();
  return rows;
}

}  // namespace sluice::smt
