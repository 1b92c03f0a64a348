// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cutover/planner.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/mirror/store.hpp>
#include "connectors/lib/sql/text.hpp"

namespace sluice::cutover {
namespace {

constexpr std::size_t kMysqlNameBytesMax = 64;
constexpr const char* kNoTranslation = "The expression has no exact translation";
constexpr const char* kNoColumn = "The target has no such column";

// FNV-1a. A later run must find the same name.
std::string short_hash(std::string_view text) {
  std::uint32_t hash = 2166136261U;
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 16777619U;
  return fmt::format("{:08x}", hash);
}

std::string with_hash(const std::string& name, std::size_t bytes_max) {
  const std::string suffix = '_' + short_hash(name);
  std::size_t size = std::min(name.size(), bytes_max - suffix.size());
  while (size > 0 && size < name.size() && (static_cast<unsigned char>(name[size]) & 0xC0U) == 0x80U) --size;
  return name.substr(0, size) + suffix;
}

bool is_sinks_own(const Index& index) {
  return !index.primary && index.name.starts_with("sluice_index_");
}

std::string describe(const Index& index) {
  std::string parts;
  for (const IndexPart& part : index.parts) sql::append_item(parts, part.column + part.expression);
  return fmt::format("{}index {} ({}){}", index.unique ? "unique " : "", index.name, parts,
                     index.predicate.empty() ? "" : " WHERE " + index.predicate);
}

// Replaces each name by that of the table's column.
bool find_columns(std::vector<std::string>& names, const Table& table) {
  for (std::string& name : names) {
    const Column* const column = table.column(name);
    if (column == nullptr) return false;
    name = column->name;
  }
  return true;
}

std::string action_clause(std::string_view event, const std::string& action) {
  static const std::set<std::string_view> kActions = {"NO ACTION", "RESTRICT", "CASCADE", "SET NULL", "SET DEFAULT"};
  if (!kActions.contains(action)) compare::reject_request(fmt::format("`{}` is not an action of a foreign key", action));
  return action == "NO ACTION" ? "" : fmt::format(" ON {} {}", event, action);
}

std::vector<Note> missing_from(std::vector<Note> notes, const std::vector<Note>& existing) {
  std::erase_if(notes, [&](const Note& note) { return std::ranges::count(existing, note) > 0; });
  return notes;
}

}  // namespace

std::string_view deferral(const Named& constraint) {
  return constraint.deferred ? " DEFERRABLE INITIALLY DEFERRED" : constraint.deferrable ? " DEFERRABLE" : "";
}

std::string Planner::run(const ActionRequest& request) {
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  const std::string stage = compare::text_argument(arguments["stage"], "stage");
  const bool apply = arguments["apply"].as_bool().value_or(false);
  name_ = sink_.target_of(compare::text_argument(arguments["schema"], "schema"), compare::text_argument(arguments["name"], "name"));
  if (stage == "status") {
    return fmt::format(R"({{"retired":{},"busy":{},"session":{}}})", is_retired(find_job()), !acquire_lock(), json_of(session_settings()));
  }
  if (apply && !acquire_lock()) compare::reject_request("a statement of another cut-over is still running on the target");
  if (stage == "retire" && apply) return retire(find_job());
  decided_ = arguments["decided"].as_bool().value_or(false);
  source_ = Table::from_json(arguments["table"]);
  target_ = read(name_, !source_.database_notes.empty());
  plan_stage(stage);
  return response(apply);
}

// Each action has its own session, and the server may still be closing that of the previous action.
bool Planner::acquire_lock() {
  constexpr std::uint64_t kWaitNs = 3'000'000'000;
  constexpr std::uint64_t kIntervalNs = 50'000'000;
  const std::uint64_t deadline = context_.monotonic_ns() + kWaitNs;
  while (!try_lock()) {
    if (context_.monotonic_ns() >= deadline) return false;
    context_.wait_until_ns(context_.monotonic_ns() + kIntervalNs);
  }
  return true;
}

// Jobs of several daemons may share a key and an offsets table. An action does not know its job, so this asks which one writes the table.
std::string Planner::find_job() {
  try {
    static_cast<void>(read(name_, false));
  } catch (const RecordError&) {
    return "";
  }
  const std::string key = literal(context_.connector_key());
  const std::string label = name_.schema.empty() ? name_.name : name_.schema + '.' + name_.name;
  const std::string tracked = fmt::format("SELECT state FROM sluice_tables WHERE connector = {} AND target = {}", key, literal(label));
  // A sink works without that table if it may not create it.
  for (const std::string& state : execute(tracked).empty() ? query(tracked) : Names()) {
    JsonDocument document;
    if (const std::string_view job = document.parse(state)["job"].text(); !job.empty()) return std::string(job);
  }
  std::set<std::string> jobs;
  for (const std::string& id : query(fmt::format("SELECT cluster_id FROM {} WHERE connector IN ({}, {})", name(sink_.offsets_table), key,
                                                 literal(retired_name(context_.connector_key()))))) {
    jobs.insert(mirror::job_of(id));
  }
  return jobs.size() == 1 ? *jobs.begin() : "";
}

bool Planner::is_retired(const std::string& job) {
  return !job.empty() && !query(fmt::format("SELECT 1 FROM {} WHERE connector = {} AND cluster_id LIKE {} LIMIT 1",
                                            name(sink_.offsets_table), literal(retired_name(context_.connector_key())), literal(job + '%')))
                              .empty();
}

// The update waits for the sink's open transactions, which have locked their rows.
std::string Planner::retire(const std::string& job) {
  if (job.empty()) {
    compare::reject_request(
        fmt::format("the sink's rows in table {} cannot be told from those of other jobs with its key; delete the rows of "
                    "jobs that have ended, or give the others their own `offsets_table`",
                    sink_.offsets_table));
  }
  query(fmt::format("UPDATE {} SET connector = {} WHERE connector = {} AND cluster_id LIKE {}", name(sink_.offsets_table),
                    literal(retired_name(context_.connector_key())), literal(context_.connector_key()), literal(job + '%')));
  if (!is_retired(job)) compare::reject_request(fmt::format("table {} has no offsets of the sink", sink_.offsets_table));
  return R"({"retired":true})";
}

void Planner::plan_stage(std::string_view stage) {
  if (stage == "table") {
    notes_ = missing_from(source_.notes, target_.notes);
    database_notes_ = missing_from(source_.database_notes, target_.database_notes);
    for (const Column& column : source_.columns) {
      const Column* const existing = target_.column(column.name);
      if (!column.generated.empty() && (existing == nullptr || existing->generated.empty())) {
        note("The target does not compute a generated column", fmt::format("{} AS {}", column.name, column.generated));
      } else if (existing == nullptr) {
        note(kNoColumn, column.name);
      }
    }
    plan_columns();
    plan_indexes();
    plan_sequences(true);
    plan_checks();
  } else if (stage == "foreign_keys") {
    for (const ForeignKey& key : source_.foreign_keys) plan_foreign_key(key);
  } else if (stage == "sequences") {
    plan_sequences(false);
  } else {
    compare::reject_request(fmt::format("`{}` is not a stage of the cut-over", stage));
  }
}

void Planner::plan_sequences(bool advance) {
  for (const Column& column : source_.columns) {
    const Column* const existing = target_column(column);
    if (column.sequence.kind == Sequence::Kind::kNone || existing == nullptr) continue;
    if (existing->sequence.kind == Sequence::Kind::kNone && !existing->default_value.empty()) {
      note("The column has a sequence at the source, but another default at the target", column.name);
      continue;
    }
    if (!column.sequence.is_readable) {
      note("The source's user may not read the sequence, so the target continues after the column's last value", column.name);
    }
    plan_sequence(column, *existing, advance);
  }
}

Column* Planner::target_column(const Column& source) {
  const Column* const found = target_.column(source.name);
  if (found == nullptr || !found->generated.empty()) return nullptr;
  return &target_.columns[static_cast<std::size_t>(found - target_.columns.data())];
}

std::string Planner::name(const TableName& table) const {
  return (table.schema.empty() ? "" : name(table.schema) + '.') + name(table.name);
}

std::string Planner::name_list(const Names& names) const {
  std::string list;
  for (const std::string& item : names) sql::append_item(list, name(item));
  return list;
}

std::string Planner::literal_list(const Names& texts) const {
  std::string list;
  for (const std::string& item : texts) sql::append_item(list, literal(item));
  return list;
}

void Planner::alter(std::string_view clauses) {
  if (!clauses.empty()) add(fmt::format("ALTER TABLE {}{}{}", name(name_), clauses.starts_with('\n') ? "" : " ", clauses));
}

void Planner::note_default(const Column& source) {
  note(kNoTranslation, fmt::format("{} DEFAULT {}", source.name, source.default_value));
}

void Planner::record_conversion(const Column& source, const std::string& type) {
  sql::append_item(conversions_, json_of(source.name) + ':' + json_of(type), ",");
}

void Planner::require_of(const Column& target, std::string_view suffix, const std::string& condition) {
  Check check;
  check.name = fmt::format("{}_{}", target.name, suffix);
  check.name_is_shared = true;
  type_checks_.emplace_back(std::move(check), condition);
}

Planner::Names Planner::name_choices(const Named& object) const {
  const std::size_t bytes_max = dialect_ == Dialect::kPostgres ? kPostgresNameBytesMax : kMysqlNameBytesMax;
  const std::string qualified = name_.name + '_' + object.name;
  Names choices;
  if (object.name.size() <= bytes_max) choices.push_back(object.name);
  if (qualified.size() <= bytes_max) choices.push_back(qualified);
  choices.push_back(with_hash(qualified, bytes_max));
  return choices;
}

bool Planner::has_name_of(const Named& existing, const Named& wanted) const {
  return std::ranges::count(name_choices(wanted), existing.name) > 0;
}

std::string Planner::choose_name(const Named& object, NameSpace space) {
  std::set<std::string> taken = chosen_names_;
  for (const std::string& used : names_in_use(space)) taken.insert(sql::lower_case(used));
  // PostgreSQL's index names and MySQL's constraint names are unique in the schema. Other tables may be planned, but not yet changed.
  const bool is_global = (space == NameSpace::kIndex) == (dialect_ == Dialect::kPostgres);
  if (object.name_is_shared && is_global) taken.insert(sql::lower_case(object.name));
  const Names choices = name_choices(object);
  const auto free = std::ranges::find_if(choices, [&](const std::string& choice) { return !taken.contains(sql::lower_case(choice)); });
  // If all are taken, the statement fails with the server's message.
  const std::string& chosen = free == choices.end() ? choices.back() : *free;
  // MySQL gives a foreign key and its index the same name.
  if (space == NameSpace::kIndex || dialect_ == Dialect::kPostgres) chosen_names_.insert(sql::lower_case(chosen));
  return chosen;
}

bool Planner::translate(Index& index, const Table& from) const {
  const Translator translator(from, target_);
  const auto replace = [&](std::string& expression) {
    if (expression.empty()) return true;
    expression = translator.sql(expression).value_or("");
    return !expression.empty();
  };
  for (IndexPart& part : index.parts) {
    const Column* const column = target_.column(part.column);
    if (!replace(part.expression) || (column == nullptr) == part.expression.empty()) return false;
    part.column = column == nullptr ? "" : column->name;
  }
  return !index.parts.empty() && replace(index.predicate) && find_columns(index.included, target_);
}

// A server rewrites an expression, so an index with one is also recognised by its name.
bool Planner::serves(Index existing, const Index& wanted) const {
  if (existing.unique != wanted.unique || is_sinks_own(existing)) return false;
  const auto has_expression = [](const Index& index) {
    return !index.predicate.empty() || std::ranges::any_of(index.parts, [](const IndexPart& part) { return !part.expression.empty(); });
  };
  if (has_expression(existing) && has_expression(wanted) && has_name_of(existing, wanted)) return true;
  return translate(existing, target_) && existing.parts == wanted.parts && existing.predicate == wanted.predicate &&
         (existing.method == wanted.method || wanted.unique);
}

void Planner::plan_indexes() {
  std::vector<Index> unmatched = target_.indexes;
  for (const Index& original : source_.indexes) {
    if (is_sinks_own(original)) continue;
    Index index = original;
    const std::string refusal = translate(index, source_) ? adapt(index) : kNoTranslation;
    const auto found = std::ranges::find_if(unmatched, [&](const Index& existing) {
      return refusal.empty() ? serves(existing, index) : existing.unique == original.unique && has_name_of(existing, original);
    });
    if (found != unmatched.end()) {
      unmatched.erase(found);
    } else if (!refusal.empty()) {
      note(refusal, describe(original));
    } else if (index.primary) {
      plan_primary_key(index);
    } else {
      index.name = choose_name(index, NameSpace::kIndex);
      add(create_index(index));
      target_.indexes.push_back(index);
    }
  }
  for (const Index& index : unmatched) {
    if (is_sinks_own(index)) add(drop_index(index));
  }
}

// A sink lists the columns of a key in the table's order. A key in any other order is the choice of the target's owner.
void Planner::plan_primary_key(const Index& wanted) {
  const Names columns = wanted.whole_columns();
  const auto existing = std::ranges::find_if(target_.indexes, &Index::primary);
  if (existing == target_.indexes.end() && !columns.empty()) {
    target_.indexes.push_back(wanted);
    return alter(fmt::format("ADD PRIMARY KEY ({})", name_list(columns)));
  }
  const Names present = existing == target_.indexes.end() ? Names() : existing->whole_columns();
  if (columns.empty() || !std::ranges::is_permutation(present, columns)) {
    Index unique = wanted;
    unique.primary = false;
    unique.name = choose_name(wanted, NameSpace::kIndex);
    return add(create_index(unique));
  }
  if (present != columns && std::ranges::is_sorted(present, {}, [&](const std::string& column) { return target_.column(column); })) {
    alter(fmt::format("{}, ADD PRIMARY KEY ({})", drop_primary_key(*existing), name_list(columns)));
    existing->parts = wanted.parts;
  }
}

void Planner::plan_checks() {
  for (const Check& check : source_.checks) {
    if (std::ranges::any_of(target_.checks, [&](const Check& existing) { return has_name_of(existing, check); })) continue;
    const std::optional<Expression> expression = Expression::parse(check.expression, source_.dialect);
    // This check is MariaDB's JSON type.
    if (expression && expression->text == "json_valid" && expression->operands.size() == 1) {
      const Column* const column = target_.column(expression->operands[0].text);
      if (column != nullptr && column->type.starts_with("json")) continue;
    }
    const auto condition = expression ? Translator(source_, target_).sql(*expression) : std::nullopt;
    if (const std::string refusal = condition ? refusal_of(check, *expression) : kNoTranslation; refusal.empty()) {
      plan_check(check, *condition);
    } else {
      note(refusal, fmt::format("{} CHECK ({})", check.name, check.expression));
    }
  }
  for (auto& [check, condition] : type_checks_) plan_check(check, condition);
}

void Planner::plan_check(const Check& check, const std::string& condition) {
  const auto is_same = [&](const Check& existing) {
    return has_name_of(existing, check) || Translator(target_, target_).sql(existing.expression) == condition;
  };
  if (std::ranges::any_of(target_.checks, is_same)) return;
  alter(fmt::format("ADD CONSTRAINT {} CHECK ({}){}", name(choose_name(check, NameSpace::kCheck)), condition,
                    check.validated ? "" : " NOT VALID"));
}

void Planner::plan_foreign_key(ForeignKey key) {
  const std::string label = fmt::format("foreign key {} to {}", key.name, key.parent);
  TableName parent = sink_.target_of(key.parent_schema, key.parent);
  if (!find_columns(key.columns, target_) || !find_columns(key.parent_columns, read(parent, false))) return note(kNoColumn, label);
  const auto existing = std::ranges::find_if(target_.foreign_keys, [&](const ForeignKey& other) {
    return other.columns == key.columns && other.parent_schema == parent.schema && other.parent == parent.name &&
           other.parent_columns == key.parent_columns;
  });
  if (existing != target_.foreign_keys.end()) {
    const auto differ = [](const std::string& a, const std::string& b) {
      return (a == "RESTRICT" ? "NO ACTION" : a) != (b == "RESTRICT" ? "NO ACTION" : b);
    };
    if (differ(existing->on_delete, key.on_delete) || differ(existing->on_update, key.on_update)) {
      note("The target has the foreign key with other actions", label);
    }
    return;
  }
  if (const std::string refusal = adapt(key); !refusal.empty()) return note(refusal, label);
  alter(fmt::format("ADD CONSTRAINT {} FOREIGN KEY ({}) REFERENCES {} ({}){}{}{}{}{}", name(choose_name(key, NameSpace::kForeignKey)),
                    name_list(key.columns), name(parent), name_list(key.parent_columns), key.match_full ? " MATCH FULL" : "",
                    action_clause("UPDATE", key.on_update), action_clause("DELETE", key.on_delete), deferral(key),
                    key.validated ? "" : " NOT VALID"));
  key.parent_schema = parent.schema;
  key.parent = parent.name;
  target_.foreign_keys.push_back(std::move(key));
}

// A statement that fails does not stop the others.
std::string Planner::response(bool apply) {
  std::string list;
  for (const std::string& statement : statements_) {
    const std::string problem = apply ? execute(statement) : "";
    const char* const result = !apply ? "planned" : problem.empty() ? "done" : "failed";
    sql::append_item(list, fmt::format(R"({{"sql":{},"result":"{}","problem":{}}})", json_of(statement), result, json_of(problem)), ",");
  }
  return fmt::format(R"({{"statements":[{}],"conversions":{{{}}},"notes":{},"database_notes":{}}})", list, conversions_, json_of(notes_),
                     json_of(database_notes_));
}

}  // namespace sluice::cutover
