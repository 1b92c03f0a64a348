// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/compared_table.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/compare/arguments.hpp>
#include <sluice/values/addresses.hpp>
#include "connectors/lib/postgres/stored_text.hpp"
#include "connectors/lib/sql/compared_uuids.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::postgres {
namespace {

using compare::Form;

constexpr int kFirstServerWithTidRanges = 140000;
constexpr std::size_t kTypicalRowsPerBlock = 64;
constexpr int kLeadingFields = 2;  // the filter's result and the version
constexpr std::string_view kMariadbAddress = "mysql:inet6";

struct BuiltInType {
  std::string_view name;
  Form form;
  std::string_view order;  // empty if it depends on more than the type
};
constexpr auto kBuiltInTypes = std::to_array<BuiltInType>({
    {"int2", Form::kNumber, "integer"},
    {"int4", Form::kNumber, "integer"},
    {"int8", Form::kNumber, "integer"},
    {"numeric", Form::kNumber, "numeric"},
    {"money", Form::kNumber, ""},
    {"oid", Form::kNumber, ""},
    {"float4", Form::kFloat, ""},
    {"float8", Form::kDouble, "float8"},
    {"bool", Form::kBool, "bool"},
    {"date", Form::kTime, "date"},
    {"time", Form::kTime, "time"},
    {"timestamp", Form::kTime, "timestamp"},
    {"timestamptz", Form::kTime, "timestamptz"},
    {"bytea", Form::kBytes, "bytea"},
    {"uuid", Form::kText, "uuid"},
    {"bpchar", Form::kPadded, ""},
    {"json", Form::kJson, ""},
    {"jsonb", Form::kJson, ""},
    {"array", Form::kJson, ""},
    {"object array", Form::kJson, ""},
});

// The last field describes the collation. Its catalog columns differ between releases, so they are read through JSON.
constexpr const char* kAttributesQuery = R"(
    WITH RECURSIVE base AS (
      SELECT attnum AS number, atttypid AS type, atttypmod AS modifier FROM pg_attribute
      WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
      UNION ALL SELECT number, typbasetype, typtypmod
      FROM base JOIN pg_type ON oid = type AND typtype = 'd')
    SELECT attname, format_type(t.oid, modifier), format_type(t.oid, -1),
      CASE WHEN typcategory = 'A' AND EXISTS (SELECT FROM pg_type e WHERE e.oid = t.typelem AND (e.typtype = 'c' OR e.typname = 'hstore'))
        THEN 'object array' WHEN typcategory = 'A' AND typoutput = 'array_out'::regproc THEN 'array'
        WHEN typnamespace = 'pg_catalog'::regnamespace THEN typname::text END,
      CASE WHEN collprovider = 'd' THEN
        (SELECT concat_ws(' ', coalesce(d->>'datlocprovider', 'c'), d->>'datcollate', d->>'daticulocale',
                          d->>'datlocale', d->>'daticurules',
                          d->>'datcollversion') FROM pg_database, to_jsonb(pg_database) d WHERE datname = current_database())
      ELSE
        (SELECT concat_ws(' ', j->>'collprovider', j->>'collcollate', j->>'colliculocale', j->>'colllocale', j->>'collicurules',
                          j->>'collversion', CASE WHEN NOT collisdeterministic THEN 'nondeterministic' END) FROM to_jsonb(c) j)
      END
    FROM base JOIN pg_type t ON t.oid = type AND typtype <> 'd' JOIN pg_attribute ON attrelid = $1 AND attnum = number
      LEFT JOIN pg_collation c ON c.oid = attcollation
    ORDER BY number)";

// The key columns of each unique index that supports ORDER BY on them.
constexpr const char* kIndexesQuery = R"(
    SELECT indexrelid, attname,
      attnotnull AND indoption[n] = 0 AND indcollation[n] = attcollation AND (SELECT opcdefault FROM pg_opclass WHERE oid = indclass[n])
    FROM pg_index CROSS JOIN generate_series(0, indnkeyatts - 1) n LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[n]
    WHERE indrelid = $1 AND indisunique AND indisvalid AND indpred IS NULL ORDER BY indisprimary DESC, indexrelid, n)";

// The size of the largest partition, the number of partitions that have block $2, and a value that changes when one is rewritten.
constexpr const char* kBlocksQuery = R"(
    SELECT max(blocks), count(*) FILTER (WHERE blocks > $2), coalesce(sum(pg_relation_filenode(relid)::bigint), 0)
    FROM (SELECT relid FROM pg_partition_tree($1::oid) UNION SELECT $1::oid::regclass) parts,
      LATERAL (SELECT pg_relation_size(relid) / current_setting('block_size')::int AS blocks) size)";

// Sequences that a column owns, and those that its default uses.
constexpr const char* kSequencesQuery = R"(
    SELECT DISTINCT ON (attnum) attname, format('%s.%I', relnamespace::regnamespace, relname), seqincrement > 0
    FROM (SELECT adnum AS number, refobjid AS sequence, 1 AS rank FROM pg_attrdef a JOIN pg_depend ON objid = a.oid
          WHERE adrelid = $1 AND classid = 'pg_attrdef'::regclass AND refclassid = 'pg_class'::regclass
          UNION SELECT refobjsubid, objid, 2 FROM pg_depend
          WHERE refobjid = $1 AND classid = 'pg_class'::regclass AND refclassid = 'pg_class'::regclass AND deptype IN ('a', 'i')) used
      JOIN pg_sequence ON seqrelid = sequence JOIN pg_class c ON c.oid = sequence JOIN pg_attribute ON attrelid = $1 AND attnum = number
    ORDER BY attnum, rank)";

std::string block_range(const Connection& sql, std::uint64_t first, std::uint64_t end) {
  if (PQserverVersion(sql.get()) >= kFirstServerWithTidRanges) return fmt::format("ctid >= '({},0)' AND ctid < '({},0)'", first, end);
  // A row needs at least 28 bytes of a block.
  return fmt::format(
      "ctid = ANY (ARRAY(SELECT format('(%s,%s)', b, i)::tid FROM generate_series({}, {}) b, "
      "generate_series(1, current_setting('block_size')::int / 28) i))",
      first, end - 1);
}

bool is_value_error(const SqlError& error) {
  return error.sqlstate().starts_with("22") || error.sqlstate().starts_with("23");
}

}  // namespace

ComparedTable::ComparedTable(BatchedReads& reads, Options options) : reads_(reads), options_(std::move(options)) {
  reads_.set_up_once(Workload::kAction);
  if (options_.schema.empty()) options_.schema = reads_.query("SELECT coalesce(current_schema(), 'public')").text(0, 0);
  if (options_.is_target) {
    options_.schema.resize(stored_name(options_.schema).size());
    options_.name.resize(stored_name(options_.name).size());
  }
  const Rows table = reads_.query(R"(
      SELECT c.oid, relkind = 'r', has_table_privilege(c.oid, 'SELECT'), getdatabaseencoding() = 'UTF8',
        (SELECT coalesce(sum(greatest(reltuples, 0)), 0)::bigint FROM pg_class
         WHERE relkind = 'r' AND oid = ANY (c.oid || ARRAY(SELECT relid::oid FROM pg_partition_tree(c.oid))))
      FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = $1 AND relname = $2 AND relkind IN ('r', 'p'))",
                                  {options_.schema, options_.name});
  if (table.empty()) {
    compare::reject_request(fmt::format("the {} has no table {}", options_.is_target ? "target" : "source", name()));
  }
  oid_ = table.text(0, 0);
  own_rows_ = fmt::format("{}{}.{}", table.flag(0, 1) ? "ONLY " : "", quote(options_.schema), quote(options_.name));
  has_system_columns_ = table.flag(0, 2);
  is_utf8_ = table.flag(0, 3);
  estimated_rows_ = table.number(0, 4);
  load_attributes();
}

void ComparedTable::load_attributes() {
  const Rows rows = reads_.query(kAttributesQuery, {oid_});
  for (int i = 0; i < rows.size(); ++i) {
    if (options_.columns && !options_.columns->contains(rows.text(i, 0))) continue;
    Attribute& added = attributes_.emplace_back(Attribute{.column = {.name = rows.text(i, 0), .type = rows.text(i, 1)},
                                                          .base_type = rows.text(i, 3),
                                                          .parameter_type = rows.text(i, 2),
                                                          .order = {}});
    if (const auto* const known = std::ranges::find(kBuiltInTypes, added.base_type, &BuiltInType::name); known != kBuiltInTypes.end()) {
      added.column.form = known->form;
      added.order = known->order;
    }
    if (added.order == "integer") added.parameter_type = "bigint";
    if (is_utf8_ && (added.base_type == "text" || added.base_type == "varchar" || added.base_type == "bpchar")) {
      const std::string collation = rows.text(i, 4);
      added.order = (added.base_type == "bpchar" ? "padded " : "") + (collation == "c C" || collation == "c POSIX" ? "bytes" : collation);
    }
  }
}

const ComparedTable::Attribute* ComparedTable::attribute(std::string_view name) const {
  const std::string_view stored = options_.is_target ? stored_column_name(name) : name;
  const auto found = std::ranges::find_if(attributes_, [&](const Attribute& attribute) { return attribute.column.name == stored; });
  if (found != attributes_.end()) return &*found;
  if (!options_.is_target) return nullptr;
  return sql::find_ignoring_case(attributes_, stored_name(name),
                                 [](const Attribute& other) -> std::string_view { return other.column.name; });
}

std::vector<compare::Column> ComparedTable::columns() const {
  std::vector<compare::Column> columns(attributes_.size());
  std::ranges::transform(attributes_, columns.begin(), &Attribute::column);
  return columns;
}

std::optional<compare::Column> ComparedTable::column_for(const compare::Column& source) const {
  const Attribute* const found = attribute(source.name);
  if (found == nullptr) return std::nullopt;
  compare::Column column = found->column;
  // `select` finds the spelling by this type.
  if (found->base_type == "inet" && source.type == kMariadbAddress) column.type = source.type;
  if (found->base_type == "uuid" && source.type.starts_with(cdc::kMysqlTypePrefix)) {
    if (source.form == Form::kBytes) column.form = Form::kBytes;
    // The source must find a row by its key, which therefore keeps the spelling that suits its length.
    const bool has_hyphens = source.key && !source.type.ends_with("(32)");
    column.type = source.form == Form::kBytes || has_hyphens ? sql::kHyphenatedUuid : sql::kPlainUuid;
  }
  const bool is_text = (column.form == Form::kText || column.form == Form::kPadded) && source.form != Form::kJson;
  column.replaces_nul = options_.replaces_nul && (is_text || found->base_type == "jsonb");
  // A source replaces NUL characters only in text. MySQL can read bytes as text.
  const bool needs_text = column.replaces_nul && !source.key && source.type.starts_with(cdc::kMysqlTypePrefix);
  if (source.form == Form::kBytes && is_string_type(found->parameter_type) && !needs_text) column.form = Form::kBytes;
  return column;
}

std::optional<compare::KeyIndex> ComparedTable::find_index(const std::vector<std::string>& key) {
  const Rows rows = reads_.query(kIndexesQuery, {oid_});
  for (int first = 0, end = 0; first < rows.size(); first = end) {
    compare::KeyIndex index;
    bool usable = true;
    bool order_is_known = true;
    for (; end < rows.size() && rows.view(end, 0) == rows.view(first, 0); ++end) {
      const Attribute* const column = attribute(rows.view(end, 1));
      usable = usable && column != nullptr && rows.flag(end, 2);
      if (!usable) continue;
      const auto requested = std::ranges::find_if(key, [&](const std::string& part) { return attribute(part) == column; });
      index.columns.push_back(requested == key.end() ? column->column.name : *requested);
      append_item(index.order, column->order);
      order_is_known = order_is_known && !column->order.empty();
    }
    if (!order_is_known) index.order.clear();
    if (usable && std::ranges::is_permutation(index.columns, key)) return index;
  }
  return std::nullopt;
}

std::string ComparedTable::value_of(const compare::Column& column, const std::string& reference) const {
  const std::string& type = attribute(column.name)->base_type;
  const auto shortened = [&](const std::string& value, const std::string& measured, const std::string& bytes) {
    if (column.key) return value;
    return fmt::format("CASE WHEN octet_length({}) < {} THEN {} ELSE encode(sha256({}), 'hex') END", measured, compare::kLongValueBytes,
                       value, bytes);
  };
  if (column.form == Form::kBytes && type == "bytea") return shortened(reference + "::text", reference, reference);
  if (column.form == Form::kBytes && type == "uuid") return fmt::format("uuid_send({})::text", reference);
  if (column.form == Form::kBytes) {
    const std::string bytes = fmt::format("convert_to({}::text, 'UTF8')", reference);
    return shortened(bytes + "::text", bytes, bytes);
  }
  if (column.type == sql::kPlainUuid && type == "uuid") return fmt::format("replace({}::text, '-', '')", reference);
  if (column.form == Form::kJson && type == "array") return fmt::format("to_json({})", reference);
  // A sink stores the text of each item.
  if (column.form == Form::kJson && type == "object array") return fmt::format("to_json({}::text[])", reference);
  if (column.form == Form::kJson && type == "json" && column.replaces_nul) {
    // The inner replacement respells each escaped backslash, which could precede the text u0000.
    return fmt::format("replace(replace({}::text, repeat(chr(92), 2), chr(92) || 'u005c'), chr(92) || 'u0000', chr(92) || 'u2400')",
                       reference);
  }
  if (column.form != Form::kText && column.form != Form::kPadded) return type == "money" ? reference + "::numeric" : reference;

  // concat() uses the type's output function, as a change event does. A cast may not: it drops the padding of char(n), for example.
  const bool casts = type == "text" || type == "varchar" || (type == "bpchar" && (options_.is_target || column.form == Form::kPadded));
  std::string text = casts ? reference + "::text" : fmt::format("CASE WHEN num_nulls({0}) = 0 THEN concat({0}) END", reference);
  if (column.form == Form::kPadded && type != "bpchar") text = fmt::format("rtrim({})", text);
  const std::string bytes = fmt::format("convert_to({}, 'UTF8')", text);
  return shortened(text, is_utf8_ ? text : bytes, bytes);
}

void ComparedTable::select(const std::vector<compare::Column>& columns, const compare::KeyIndex& index) {
  inner_list_ = fmt::format("({}) IS TRUE AS included, {} AS version", options_.filter, has_system_columns_ ? "xmin" : "0");
  outer_list_ = "included, version";
  for (std::size_t i = 0; i < columns.size(); ++i) {
    append_item(inner_list_, fmt::format("{} AS c{}", quote(attribute(columns[i].name)->column.name), i));
    append_item(outer_list_, value_of(columns[i], fmt::format("r.c{}", i)));
    if (columns[i].type == kMariadbAddress && attribute(columns[i].name)->base_type == "inet") address_positions_.push_back(i);
  }
  const std::vector<std::string> key = compare::key_names(columns);
  for (const std::string& name : index.columns) {
    // A text column may have the padding of the source's char(n).
    const bool is_cast =
        std::ranges::find(columns, name, &compare::Column::name)->form == Form::kPadded && attribute(name)->base_type != "bpchar";
    append_item(inner_key_, fmt::format("t.{}{}", quote(attribute(name)->column.name), is_cast ? "::bpchar" : ""));
    append_item(outer_key_, fmt::format("r.c{}", std::ranges::find(columns, name, &compare::Column::name) - columns.begin()));
    const std::string type = is_cast ? "bpchar" : attribute(name)->parameter_type;
    const bool is_decoded = std::ranges::find(columns, name, &compare::Column::name)->form == Form::kBytes && is_string_type(type);
    key_parts_.push_back({static_cast<std::size_t>(std::ranges::find(key, name) - key.begin()), type, is_decoded});
  }
  reads_.set_up_once(Workload::kOrderedReads);
}

std::string ComparedTable::bind_key(const compare::Key& key, Connection::Parameters& parameters) const {
  std::string values;
  for (const KeyPart& part : key_parts_) {
    const std::string& value = key.at(part.position);
    parameters.push_back(part.type == "uuid" && value.starts_with("\\x") ? value.substr(2) : value);
    const std::string parameter = fmt::format("${}", parameters.size());
    append_item(values, fmt::format("{}::{}", part.is_decoded ? fmt::format("convert_from({}, 'UTF8')", parameter) : parameter, part.type));
  }
  return '(' + values + ')';
}

void ComparedTable::read(const std::string& inner_clauses, const std::string& outer_clauses, const Connection::Parameters& parameters,
                         std::size_t expected_rows, const compare::RowVisitor& visit) {
  const std::string statement =
      fmt::format("SELECT {} FROM (SELECT {} FROM {} t {}) r {}", outer_list_, inner_list_, own_rows_, inner_clauses, outer_clauses);
  std::vector<std::optional<std::string_view>> values;
  std::vector<std::string> addresses(address_positions_.size());
  reads_.stream(statement, parameters, expected_rows, [&](const Rows& rows, int row) {
    values.clear();
    for (int i = kLeadingFields; i < PQnfields(rows.get()); ++i) {
      values.push_back(rows.is_null(row, i) ? std::nullopt : std::optional(rows.view(row, i)));
    }
    for (std::size_t i = 0; i < addresses.size(); ++i) {
      if (auto& value = values[address_positions_[i]]) value = addresses[i] = values::respell_address(*value);
    }
    visit({.values = values, .version = rows.number(row, 1), .filtered_out = !rows.flag(row, 0)});
  });
}

// The upper bound and the row filter apply after the limit. An index scan stops only at the first column of a row comparison, and a filter
// may reject any number of rows.
void ComparedTable::read_in_key_order(const compare::Key& after, const compare::Key& through, std::size_t limit,
                                      const compare::RowVisitor& visit) {
  Connection::Parameters parameters;
  const std::string lower = after.empty() ? "" : fmt::format("WHERE ({}) > {}", inner_key_, bind_key(after, parameters));
  const std::string upper = through.empty() ? "" : fmt::format("WHERE ({}) <= {}", outer_key_, bind_key(through, parameters));
  read(fmt::format("{} ORDER BY {} LIMIT {}", lower, inner_key_, limit), fmt::format("{} ORDER BY {}", upper, outer_key_), parameters,
       limit, visit);
}

// The cursor is a block number and the table's files. All partitions are read side by side.
compare::Key ComparedTable::read_unordered(const compare::Key& cursor, std::size_t limit, const compare::RowVisitor& visit) {
  if (!has_system_columns_) {
    read("", "", {}, SIZE_MAX, visit);
    return {};
  }
  const std::uint64_t first = cursor.empty() ? 0 : compare::integer_argument<std::uint32_t>(cursor.front(), "after");
  const Rows blocks = reads_.query(kBlocksQuery, {oid_, std::to_string(first)});
  if (!cursor.empty() && cursor.back() != blocks.view(0, 2)) {
    compare::reject_request(fmt::format("table {} was truncated or rewritten during the comparison", name()));
  }
  if (blocks.number(0, 1) == 0) return {};
  const std::uint64_t step = std::max<std::uint64_t>(1, limit / kTypicalRowsPerBlock / blocks.number(0, 1));
  const std::uint64_t end = std::min(first + step, blocks.number(0, 0));
  read("WHERE " + block_range(sql_, first, end), "", {}, limit, visit);
  return {std::to_string(end), blocks.text(0, 2)};
}

bool ComparedTable::find_rows(std::span<const compare::Key> keys, const compare::RowVisitor& visit) {
  Connection::Parameters parameters;
  std::string rows;
  for (const compare::Key& key : keys) append_item(rows, bind_key(key, parameters));
  // libpq would cut such a value short.
  if (std::ranges::any_of(parameters, [](const std::string& value) { return value.find('\0') != std::string::npos; })) return false;
  try {
    read(fmt::format("WHERE ({}) IN (VALUES {})", inner_key_, rows), "", parameters, keys.size(), visit);
  } catch (const SqlError& error) {
    // The error may also come from a stored value or from the row filter.
    if (!is_value_error(error) || accepts_values(rows, parameters)) throw;
    return false;
  }
  return true;
}

bool ComparedTable::accepts_values(const std::string& rows, const Connection::Parameters& parameters) {
  try {
    sql_.query("VALUES " + rows, parameters);
    return true;
  } catch (const SqlError& error) {
    if (!is_value_error(error)) throw;
    return false;
  }
}

std::vector<compare::Sequence> ComparedTable::find_sequences() {
  const Rows rows = sql_.query(kSequencesQuery, {oid_});
  std::vector<compare::Sequence> found;
  for (int i = 0; i < rows.size(); ++i) {
    if (attribute(rows.view(i, 0)) != nullptr)
      found.push_back({.column = rows.text(i, 0), .name = rows.text(i, 1), .ascending = rows.flag(i, 2)});
  }
  return found;
}

void ComparedTable::read_position(compare::Sequence& sequence) {
  const Rows position = sql_.query("SELECT last_value, is_called FROM " + sequence.name);
  sequence.last_value = std::stoll(position.text(0, 0));
  sequence.is_called = position.flag(0, 1);
}

std::vector<compare::Sequence> ComparedTable::sequences() {
  std::vector<compare::Sequence> found = find_sequences();
  for (compare::Sequence& sequence : found) read_position(sequence);
  return found;
}

compare::SequenceChange ComparedTable::advance(const compare::Sequence& source) {
  using Result = compare::SequenceChange::Result;
  std::vector<compare::Sequence> found = find_sequences();
  const auto target =
      std::ranges::find_if(found, [&](const compare::Sequence& own) { return attribute(own.column) == attribute(source.column); });
  if (target == found.end()) return {.problem = "the column has no sequence at the target; add an identity or a default to it"};
  compare::SequenceChange change{.name = target->name};
  if (target->ascending != source.ascending) {
    change.problem = "the target's sequence counts in the other direction";
    return change;
  }
  try {
    read_position(*target);
    change.before = change.after = target->last_value;
    // One statement tests and sets the position.
    const Rows set =
        sql_.query(fmt::format("SELECT setval($1, $2, $3) FROM {} WHERE last_value {} $2 OR (last_value = $2 AND $3 AND NOT is_called)",
                               target->name, source.ascending ? '<' : '>'),
                   {target->name, std::to_string(source.last_value), source.is_called ? "t" : "f"});
    change.result = set.empty() ? Result::kKept : Result::kSet;
    if (!set.empty()) change.after = source.last_value;
  } catch (const SqlError& error) {
    change.problem = error.what();
  }
  return change;
}

}  // namespace sluice::postgres
