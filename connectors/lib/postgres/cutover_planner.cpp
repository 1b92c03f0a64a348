// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/cutover_planner.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include "connectors/lib/postgres/column_conversions.hpp"
#include "connectors/lib/postgres/cutover.hpp"
#include "connectors/lib/postgres/pipeline.hpp"
#include "connectors/lib/postgres/schema_reader.hpp"
#include "connectors/lib/postgres/stored_text.hpp"

namespace sluice::postgres {
namespace {

using cutover::Expression, cutover::Index, cutover::IndexPart, cutover::Sequence;

constexpr std::int64_t kIndexedCharactersMax = 600;  // a B-tree entry has at most 2704 bytes
constexpr Duration kFurtherLoginTime{3000};          // a full pooler lets a client wait instead of refusing it

std::string sequence_options(const Sequence& sequence) {
  std::string options;
  const auto add_limit = [&](const char* word, const std::string& limit) {
    if (!limit.empty()) append_item(options, fmt::format("{} {}", word, compare::integer_argument<std::int64_t>(limit, word)), " ");
  };
  if (sequence.increment != 1) append_item(options, fmt::format("INCREMENT {}", sequence.increment), " ");
  add_limit("MINVALUE", sequence.minimum);
  add_limit("MAXVALUE", sequence.maximum);
  if (sequence.start != 1 || !options.empty()) append_item(options, fmt::format("START {}", sequence.start), " ");
  if (sequence.cycles) append_item(options, "CYCLE", " ");
  return options;
}

bool is_ahead(const Sequence& source, const Sequence& target) {
  if (source.last_value == target.last_value) return source.is_called && !target.is_called;
  return (source.last_value > target.last_value) == (source.increment > 0);
}

constexpr const char* kCutoverSetup = "SET lock_timeout = '30s'; SET statement_timeout = 0; SET row_security = off; SET jit = off";

std::vector<std::string> first_fields(const Rows& rows) {
  std::vector<std::string> fields;
  fields.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) fields.push_back(rows.text(i, 0));
  return fields;
}

std::string execute_planned(Connection& sql, const std::string& statement, std::vector<std::string>* rows) {
  try {
    const Rows found = sql.query(statement);
    if (rows != nullptr) *rows = first_fields(found);
    return "";
  } catch (const SqlError& error) {
    return error.what();
  }
}

}  // namespace

CutoverPlanner::CutoverPlanner(Connection& sql, const ConnectionConfig& login, const Context& context, const cutover::SinkFacts& sink)
    : Planner(context, sink, cutover::Dialect::kPostgres), sql_(sql), login_(login) {
  current_schema_ = sql_.query(fmt::format("{}; SELECT coalesce(current_schema(), 'public')", kCutoverSetup)).text(0, 0);
}

CutoverPlanner::Names CutoverPlanner::query(const std::string& statement) {
  return first_fields(sql_.query(statement));
}

std::string CutoverPlanner::execute(const std::string& statement, Names* rows) {
  return execute_planned(sql_, statement, rows);
}

bool CutoverPlanner::try_lock() {
  return sql_
      .query(
          "SELECT pg_try_advisory_lock(hashtext('sluice_cutover ' || $1)) AND pg_try_advisory_xact_lock(hashtext('sluice_cutover_job ' || "
          "$1))",
          {std::string(context().connector_key())})
      .flag(0, 0);
}

CutoverPlanner::Execute CutoverPlanner::open_session(int /*number*/) {
  ConnectionConfig login = login_;
  login.timeout = kFurtherLoginTime;
  const auto sql = std::make_shared<Connection>(login, context(), Connection::Kind::kSql, same_server_);
  sql->query(fmt::format("{}; SELECT pg_advisory_lock_shared(hashtext('sluice_cutover_job ' || {}))", kCutoverSetup,
                         literal(context().connector_key())));
  sql->set_timeout(login_.timeout);
  return [sql](const std::string& statement, Names* rows) { return execute_planned(*sql, statement, rows); };
}

void CutoverPlanner::complete(cutover::TableName& table) {
  table.schema = std::string(stored_name(table.schema.empty() ? current_schema_ : table.schema));
  table.name.resize(stored_name(table.name).size());
}

// Keeps nothing if the plan of one table could change another.
void CutoverPlanner::read_expected() {
  std::vector<SchemaRequest> requests;
  for (cutover::TableName& table : std::exchange(expected_, {})) {
    complete(table);
    requests.push_back({.name = std::move(table)});
  }
  const auto shares_sequence = [](const cutover::Column& column) { return column.sequence.kind == Sequence::Kind::kShared; };
  try {
    auto request = requests.begin();
    for (cutover::Table& table : read_schemas(sql_, requests)) {
      const std::string key = name((request++)->name);
      if (std::ranges::any_of(table.columns, shares_sequence) || read_ahead_.contains(key)) return read_ahead_.clear();
      read_ahead_[key] = std::move(table);
    }
  } catch (const RecordError&) {
    read_ahead_.clear();  // a missing table fails in its turn
  }
}

// Tables from PostgreSQL can share sequences and indexes, so each is read after the changes to the previous one.
cutover::Table CutoverPlanner::read(cutover::TableName& table, bool with_database) {
  complete(table);
  target_facts_.reset();
  if (from_mysql() && !with_database) {
    if (!expected_.empty()) read_expected();
    if (const auto known = read_ahead_.find(name(table)); known != read_ahead_.end()) return known->second;
  }
  return read_schema(sql_, table, with_database);
}

const CutoverPlanner::TargetFacts& CutoverPlanner::target_facts() {
  if (target_facts_) return *target_facts_;
  const std::string invalid = fmt::format("(SELECT indexrelid FROM pg_index WHERE indrelid = {} AND NOT indisvalid)", target_oid());
  Pipeline queries(sql_);
  queries.add("SELECT conname FROM pg_constraint WHERE conrelid = " + target_oid());
  queries.add(
      fmt::format("SELECT relname FROM pg_class WHERE relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = {}) AND oid NOT IN {}",
                  target_oid(), invalid));
  queries.add("SELECT relname FROM pg_class WHERE oid IN " + invalid);
  queries.add("SELECT 1 FROM pg_class WHERE relkind = 'p' AND oid = " + target_oid());
  const std::vector<Rows> rows = queries.run();
  return target_facts_.emplace(TargetFacts{.constraints = first_fields(rows[0]),
                                           .relations = first_fields(rows[1]),
                                           .invalid_indexes = first_fields(rows[2]),
                                           .is_partitioned = !rows[3].empty()});
}

// create_index replaces the invalid index that an interrupted build has left.
CutoverPlanner::Names CutoverPlanner::names_in_use(NameSpace space) {
  const TargetFacts& facts = target_facts();
  Names names = facts.constraints;
  if (space == NameSpace::kIndex) names.insert(names.end(), facts.relations.begin(), facts.relations.end());
  return names;
}

std::string CutoverPlanner::shown_value(const std::string& value, std::string_view type) const {
  return cutover::is_number_type(type) ? value : fmt::format("quote_nullable(left({}::text, 100))", value);
}

// Returns an expression for the new sequence. Only an integer can be an identity, and BIGINT UNSIGNED may be numeric.
std::string CutoverPlanner::create_sequence(const Sequence& sequence, const cutover::Column& target) {
  using enum Sequence::Kind;
  const std::string column = name(target.name);
  const std::string options = sequence_options(sequence);
  if ((sequence.kind == kIdentity || sequence.kind == kAlways) && is_integer_type(target.type)) {
    alter(fmt::format("{}ALTER {} ADD GENERATED {} AS IDENTITY{}", target.not_null ? "" : fmt::format("ALTER {} SET NOT NULL, ", column),
                      column, sequence.kind == kAlways ? "ALWAYS" : "BY DEFAULT", options.empty() ? "" : " (" + options + ')'));
    return fmt::format("pg_get_serial_sequence({}, {})", literal(name(target_name())), literal(target.name));
  }
  const cutover::Named wanted{.name = sequence.name.empty() ? fmt::format("{}_{}_seq", target_name().name, target.name) : sequence.name};
  const bool is_shared = sequence.kind == kShared;
  const std::string full_name = name({target_name().schema, is_shared ? sequence.name : choose_name(wanted, NameSpace::kIndex)});
  add(fmt::format("CREATE SEQUENCE IF NOT EXISTS {}{}{}{};\nALTER TABLE {} ALTER {} SET DEFAULT nextval({})", full_name,
                  options.empty() ? "" : " ", options, is_shared ? "" : fmt::format(" OWNED BY {}.{}", name(target_name()), column),
                  name(target_name()), column, literal(full_name)));
  return literal(full_name);
}

void CutoverPlanner::plan_sequence(const cutover::Column& source, const cutover::Column& target, bool advance) {
  const Sequence& wanted = source.sequence;
  const Sequence& existing = target.sequence;
  const bool exists = existing.kind != Sequence::Kind::kNone;
  const std::string sequence = exists ? literal(name({existing.schema, existing.name})) : create_sequence(wanted, target);
  if (!advance) return;
  if (exists && (existing.increment > 0) != (wanted.increment > 0))
    return note("The target's sequence counts in the other direction", source.name);
  // A sequence never goes back. Another table may have advanced a shared one.
  const auto beyond = [&](const std::string& value) {
    return fmt::format("coalesce({} {} pg_sequence_last_value({}), true)", value, wanted.increment > 0 ? '>' : '<', sequence);
  };
  if (!wanted.is_readable) {
    const std::string last = fmt::format("{}({})::bigint", wanted.increment > 0 ? "max" : "min", name(target.name));
    const std::string rows = fmt::format("FROM {} HAVING count(*) > 0 AND {}", name(target_name()), beyond(last));
    if (!exists || !query("SELECT 1 " + rows).empty()) add(fmt::format("SELECT setval({}, {}) {}", sequence, last, rows));
  } else if (exists ? !existing.is_readable || is_ahead(wanted, existing) : is_ahead(wanted, {.last_value = wanted.start})) {
    const bool is_known = exists ? existing.is_readable : wanted.kind != Sequence::Kind::kShared;
    add(fmt::format("SELECT setval({}, {}, {}){}", sequence, wanted.last_value, wanted.is_called,
                    is_known ? "" : " WHERE " + beyond(std::to_string(wanted.last_value))));
  }
}

std::string CutoverPlanner::adapt(Index& index) {
  static const std::set<std::string_view> kMethods = {"btree", "hash", "gin", "gist", "spgist", "brin"};
  if (!kMethods.contains(index.method)) return "Full-text, spatial and extension indexes are not translated";
  if (!from_mysql()) return "";
  index.method = "btree";
  for (IndexPart& part : index.parts) {
    const std::int64_t prefix = std::exchange(part.prefix, 0);
    if (prefix == 0 || part.column.empty()) continue;
    const std::string& type = target().column(part.column)->type;
    const bool is_string = type == "bytea" || cutover::is_text_type(type);
    const std::int64_t length = cutover::type_length(type);
    if (!is_string || (!index.unique && length > 0 && length <= kIndexedCharactersMax)) continue;
    // A hash index finds equal values of any length.
    if (!index.unique && index.parts.size() == 1) {
      index.method = "hash";
      part.descending = false;
    } else {
      part.expression = fmt::format("substr({}, 1, {})", name(std::exchange(part.column, "")), prefix);
    }
  }
  index.is_constraint = index.unique && !index.whole_columns().empty() && std::ranges::none_of(index.parts, &IndexPart::descending);
  return "";
}

std::string CutoverPlanner::adapt(cutover::ForeignKey& key) {
  return key.parent_is_unique ? "" : "PostgreSQL needs a unique index on the columns that a foreign key refers to";
}

// MySQL applies its operators and functions to values of any type.
std::string CutoverPlanner::refusal_of(const cutover::Check& /*check*/, const Expression& /*expression*/, const std::string& condition) {
  return execute(fmt::format("SELECT 1 FROM {} WHERE {} LIMIT 0", planned_rows(), condition)).empty() ? "" : cutover::kNoTranslation;
}

// The server rewrites a condition, so only its own spellings can be compared.
bool CutoverPlanner::differs(const cutover::Check& existing, const std::string& condition) {
  const auto explain = [&](const std::string& value, Names& plan) {
    return execute(fmt::format("EXPLAIN (VERBOSE, COSTS OFF) SELECT ({}) FROM {}", value, planned_rows()), &plan).empty();
  };
  Names present;
  Names wanted;
  if (!explain(existing.expression, present) || !explain(condition, wanted)) return false;
  for (Names* const plan : {&present, &wanted})
    std::erase_if(*plan, [](const std::string& line) { return line.starts_with("Query Identifier"); });
  return present != wanted;
}

// Before release 18, PostgreSQL validates the foreign key of a partitioned table at once.
cutover::Statement CutoverPlanner::without_validation(const std::string& statement) {
  constexpr int kFirstWithUnvalidatedPartitions = 180000;
  const bool must_validate = PQserverVersion(sql_.get()) < kFirstWithUnvalidatedPartitions && is_partitioned();
  return {.steps = {must_validate ? statement : statement + " NOT VALID"}};
}

void CutoverPlanner::complete_index(const Index& existing, const Index& wanted) {
  if (!wanted.is_constraint || existing.is_constraint || !has_name_of(existing, wanted) || is_partitioned()) return;
  alter(fmt::format("ADD CONSTRAINT {0} UNIQUE USING INDEX {0}{1}", name(existing.name), cutover::deferral(wanted)));
}

// A concurrent build does not block the sink. If it fails, it leaves an invalid index, which can still reject rows.
cutover::Statement CutoverPlanner::create_index(const Index& index) {
  std::string parts;
  for (const IndexPart& part : index.parts) {
    const char* const nulls = part.descending ? " NULLS LAST" : " NULLS FIRST";
    append_item(parts, fmt::format("{}{}{}{}", part.column.empty() ? '(' + part.expression + ')' : name(part.column),
                                   part.operator_class.empty() ? "" : ' ' + name(part.operator_class), part.descending ? " DESC" : "",
                                   part.nulls_reversed ? nulls : ""));
  }
  const std::string included = index.included.empty() ? "" : fmt::format(" INCLUDE ({})", name_list(index.included));
  const char* const nulls = index.nulls_equal ? " NULLS NOT DISTINCT" : "";
  const std::string full_name = name({target_name().schema, index.name});
  const bool is_concurrent = is_live() && !is_partitioned();
  cutover::Statement statement;
  if (std::ranges::count(target_facts().invalid_indexes, index.name) > 0) statement.steps.push_back(drop_index(index));
  if (index.is_constraint && !is_concurrent) {
    statement.steps.push_back(
        alteration(fmt::format("ADD CONSTRAINT {} UNIQUE{} ({}){}{}", name(index.name), nulls, parts, included, cutover::deferral(index))));
    return statement;
  }
  statement.steps.push_back(fmt::format("CREATE {}INDEX {}{} ON {}{} ({}){}{}{}", index.unique ? "UNIQUE " : "",
                                        is_concurrent ? "CONCURRENTLY " : "", name(index.name), name(target_name()),
                                        index.method == "btree" ? "" : " USING " + index.method, parts, included, nulls,
                                        index.predicate.empty() ? "" : " WHERE " + index.predicate));
  if (!is_concurrent) return statement;
  if (index.is_constraint)
    statement.steps.push_back(alteration(fmt::format("ADD CONSTRAINT {0} UNIQUE USING INDEX {0}", name(index.name))));
  // The name may belong to another index if it was the cause of the failure.
  statement.undo = fmt::format(
      "DO {}", literal(fmt::format("BEGIN IF EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass({}) AND indrelid = {} AND NOT "
                                   "indisvalid) THEN {}; END IF; END",
                                   literal(full_name), target_oid(), drop_index(index))));
  return statement;
}

std::string cut_over(Connection& sql, const ConnectionConfig& login, const Context& context, const ActionRequest& request,
                     const cutover::SinkFacts& sink) {
  return CutoverPlanner(sql, login, context, sink).run(request);
}

}  // namespace sluice::postgres
