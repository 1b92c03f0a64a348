// SPDX-License-Identifier: Apache-2.0
#include "catalog/debezium_columns.hpp"

#include <algorithm>
#include <array>

#include "connectors/lib/cdc/json_text.hpp"

namespace sluice::postgres {
namespace {

using DebeziumType = debezium::Type;

struct TypeMapping {
  std::string_view name;
  DebeziumType type = DebeziumType::kText;
  bool shows_default = false;
  std::string_view logical_name = {};
};

constexpr auto kTypeMappings = std::to_array<TypeMapping>({
    {"bool", DebeziumType::kBool, true},
    {"int2", DebeziumType::kInt16, true},
    {"int4", DebeziumType::kInt32, true},
    {"int8", DebeziumType::kInt64, true},
    {"oid", DebeziumType::kInt64},
    {"float4", DebeziumType::kFloat, true},
    {"float8", DebeziumType::kDouble, true},
    {"numeric", DebeziumType::kDecimal, true},
    {"money", DebeziumType::kMoney},
    {"text", DebeziumType::kText, true},
    {"varchar", DebeziumType::kText, true},
    {"bpchar", DebeziumType::kText, true},
    {"bytea", DebeziumType::kBytes},
    {"bit", DebeziumType::kBits, true},
    {"varbit", DebeziumType::kVaryingBits, true},
    {"date", DebeziumType::kDate, true},
    {"time", DebeziumType::kTime, true},
    {"timetz", DebeziumType::kZonedTime},
    {"timestamp", DebeziumType::kTimestamp, true},
    {"timestamptz", DebeziumType::kZonedTimestamp, true},
    {"interval", DebeziumType::kInterval, true},
    {"uuid", DebeziumType::kUuid, true},
    {"json", DebeziumType::kText, true, "data.Json"},
    {"jsonb", DebeziumType::kText, true, "data.Json"},
    {"xml", DebeziumType::kText, true, "data.Xml"},
    {"ltree", DebeziumType::kText, false, "data.Ltree"},
    {"tsvector", DebeziumType::kText, false, "data.Tsvector"},
    {"anyenum", DebeziumType::kText, true, "data.Enum"},
    {"hstore", DebeziumType::kHstore},
    {"point", DebeziumType::kPoint},
});

// One row per column. It follows domains and one level of arrays. Without a relation, pg_get_expr waits for no lock.
constexpr const char* kDebeziumColumnsQuery = R"(
    WITH RECURSIVE given AS (SELECT * FROM json_to_recordset($2) AS g(place int, id int, name text, type oid, modifier int)),
    base AS (
      SELECT place, type, modifier, false AS in_array, 0 AS depth FROM given
      UNION ALL
      SELECT place, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod), in_array OR typtype <> 'd',
             depth + 1
      FROM base JOIN pg_type ON oid = type WHERE typtype = 'd' OR (typoutput = 'array_out'::regproc AND typdelim = ',' AND NOT in_array))
    SELECT DISTINCT ON (place) CASE typtype WHEN 'b' THEN typname WHEN 'e' THEN 'anyenum' END,
      CASE typname WHEN 'money' THEN scale(0::money::numeric) ELSE base.modifier END, in_array, attnotnull,
      (SELECT string_agg(enumlabel, ',' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = base.type),
      (SELECT pg_get_expr(adbin, 0) FROM pg_attrdef WHERE adrelid = $1 AND adnum = attnum AND attgenerated = '' AND depth = 0),
      coalesce((SELECT array_position(indkey::int2[], attnum) FROM pg_index WHERE indrelid = $1 AND (indisprimary OR indisreplident)
                ORDER BY indisreplident DESC LIMIT 1), 0) + 1
    FROM given JOIN base USING (place) LEFT JOIN pg_type ON oid = base.type
      LEFT JOIN pg_attribute ON attrelid = $1 AND atttypid = given.type AND CASE id WHEN 0 THEN attname = name ELSE attnum = id END
    ORDER BY place, depth DESC)";

void apply_type_modifier(std::int32_t modifier, debezium::Column& column) {
  if (column.type == DebeziumType::kDecimal && modifier < 0) {
    column.type = DebeziumType::kVariableDecimal;
  } else if (column.type == DebeziumType::kDecimal) {
    // The scale is a signed number of 11 bits.
    column.precision = (modifier - 4) / 65'536;
    column.scale = ((modifier - 4 + 1024) % 2048) - 1024;
  } else if (column.type == DebeziumType::kMoney) {
    column.scale = modifier;
  } else if (column.type == DebeziumType::kBits || column.type == DebeziumType::kVaryingBits) {
    column.precision = modifier < 0 ? INT32_MAX : modifier;
    if (modifier < 0) column.type = DebeziumType::kVaryingBits;
    if (modifier == 1 && column.type == DebeziumType::kBits) column.type = DebeziumType::kBool;
  } else {
    column.precision = modifier < 0 ? 6 : modifier;
  }
}

// For example 5, 'it''s'::text, (0)::numeric or now().
void apply_default_expression(std::string_view text, debezium::Column& column) {
  while (text.starts_with('(')) text.remove_prefix(1);
  if (text.empty() || text.starts_with("NULL")) return;
  if (text.front() == '\'') {
    std::string& value = column.constant_default.emplace();
    for (text.remove_prefix(1); !text.empty() && (text.front() != '\'' || text.starts_with("''"));) {
      value += text.front();
      text.remove_prefix(text.front() == '\'' ? 2 : 1);
    }
  } else if (text == "true" || text == "false" || (text.front() >= '0' && text.front() <= '9')) {
    column.constant_default = text.substr(0, text.find_first_of("):"));
  } else {
    // Debezium knows a leading function call or a lone keyword, but not CURRENT_DATE + 1. That matters where the default replaces NULL.
    column.computed_default = !column.nullable || text.find('(') <= text.find(' ');
  }
}

}  // namespace

std::vector<debezium::Column> debezium_columns(Connection& catalog, Oid table, const std::vector<SourceColumn>& columns,
                                               const std::optional<Numbers>& ids) {
  const std::string given = cdc::json_text([&](JsonWriter& json) {
    json.begin_array();
    for (std::size_t i = 0; i < columns.size(); ++i) {
      json.begin_object().key("place").number(i).key("id").number(ids ? ids->at(i) : 0).key("name").string(columns[i].name);
      json.key("type").number(columns[i].type).key("modifier").number(columns[i].modifier).end_object();
    }
    json.end_array();
  });
  const Rows rows = catalog.query(kDebeziumColumnsQuery, {std::to_string(table), given});
  std::vector<debezium::Column> described;
  for (const SourceColumn& source : columns) {
    const int row = static_cast<int>(described.size());
    const auto* const found = std::ranges::find(kTypeMappings, rows.view(row, 0), &TypeMapping::name);
    const TypeMapping mapping = found == kTypeMappings.end() ? TypeMapping() : *found;
    debezium::Column column{.name = source.name,
                            .type = mapping.type,
                            .logical_name = std::string(mapping.logical_name),
                            .is_array = rows.flag(row, 2),
                            .nullable = !source.key && !rows.flag(row, 3),
                            .key_position = source.key ? static_cast<std::uint32_t>(rows.number(row, 6)) : 0};
    apply_type_modifier(std::stoi(rows.text(row, 1)), column);
    if (!rows.is_null(row, 4)) column.labels = rows.text(row, 4);
    if (mapping.shows_default) apply_default_expression(rows.view(row, 5), column);
    described.push_back(std::move(column));
  }
  return described;
}

}  // namespace sluice::postgres
