// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cutover/planner.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/mirror/store.hpp>
#include "connectors/lib/cutover/batch.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::cutover {
namespace {

constexpr int kDefaultJobs = 4;

std::size_t name_bytes_max(Dialect dialect) {
  constexpr std::size_t kMysqlNameBytesMax = 64;
  return dialect == Dialect::kPostgres ? kPostgresNameBytesMax : kMysqlNameBytesMax;
}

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

std::vector<Note> missing_from(std::vector<Note> notes, const std::vector<Note>& existing) {
  std::erase_if(notes, [&](const Note& note) { return std::ranges::count(existing, note) > 0; });
  return notes;
}

}  // namespace

std::string Planner::run(const ActionRequest& request) {
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  stage_ = compare::text_argument(arguments["stage"], "stage");
  // The stage `check` covers the statements of the downtime too.
  applies_ = stage_ != "check" && arguments["apply"].as_bool().value_or(false);
  live_ = stage_ != "check" && arguments["live"].as_bool().value_or(false);
  defers_validation_ = arguments["defer_validation"].as_bool().value_or(false);
  std::vector<TableName> names;
  std::set<std::string> distinct;
  for_each_table(arguments, [&](JsonValue item) {
    names.push_back(sink_.target_of(compare::text_argument(item["schema"], "schema"), compare::text_argument(item["name"], "name")));
    distinct.insert(name(names.back()));
  });
  // A table that several sources share must be read again after each plan. An earlier action may be altering one until it has lost its
  // lock.
  if (distinct.size() == names.size() && names.size() > 1 && stage_ != "create" && (!applies_ || acquire_lock())) {
    jobs_ = static_cast<int>(std::clamp<std::int64_t>(arguments["jobs"].as_int64().value_or(kDefaultJobs), 1, kJobsMax));
    expect_tables(names);
  }
  std::vector<Work> tables;
  for_each_table(arguments, [&](JsonValue item) {
    const std::string_view schema = item["schema"].text();
    work_ = {.name = names[tables.size()],
             .source_label = fmt::format("{}{}{}", schema, schema.empty() ? "" : ".", item["name"].text()),
             .decided = item["decided"].as_bool().value_or(false)};
    work_.response = run_table(item, /*is_last=*/tables.size() + 1 == names.size());
    tables.push_back(std::move(work_));
  });
  run_in_parallel(tables);
  auto next = tables.begin();
  return respond_to_tables(arguments, [&](JsonValue /*item*/) {
    work_ = std::move(*next++);
    return work_.response.empty() ? response() : work_.response;
  });
}

std::string Planner::run_table(JsonValue item, bool is_last) {
  if (stage_ == "status") {
    std::string status;
    JsonWriter json(status);
    json.begin_object().key("retired").boolean(is_retired(find_job())).key("busy").boolean(!acquire_lock());
    json.key("session").raw(json_of(session_settings())).end_object();
    return status;
  }
  if (applies_ && !acquire_lock()) compare::reject_request("a statement of another cut-over is still running on the target");
  if (stage_ == "retire" && applies_) return retire(find_job());
  work_.source = Table::from_json(item["table"]);
  plan_stage();
  for (const auto& [reason, count] : counted_columns_) {
    if (is_last) work_.database_notes.push_back({reason, fmt::format("{} column{}", count, count == 1 ? "" : "s")});
  }
  if (may_run_in_parallel()) return "";
  if (applies_) run_statements(work_, own_session());
  return response();
}

// Each action has its own session, and the server may still be closing that of the previous action.
bool Planner::acquire_lock() {
  constexpr std::uint64_t kWaitNs = 3'000'000'000;
  constexpr std::uint64_t kIntervalNs = 50'000'000;
  const std::uint64_t deadline = context_.monotonic_ns() + kWaitNs;
  while (!has_lock_ && !try_lock()) {
    if (context_.monotonic_ns() >= deadline) return false;
    context_.wait_until_ns(context_.monotonic_ns() + kIntervalNs);
  }
  has_lock_ = true;
  return true;
}

// Jobs of several daemons may share a key and an offsets table. An action does not know its job, so this asks which one writes the table.
std::string Planner::find_job() {
  try {
    static_cast<void>(read(work_.name, false));
  } catch (const RecordError&) {
    return "";
  }
  const std::string key = literal(context_.connector_key());
  const std::string label = work_.name.schema.empty() ? work_.name.name : work_.name.schema + '.' + work_.name.name;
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

void Planner::plan_stage() {
  static const std::set<std::string_view> kStages = {"create", "check", "table", "analyze", "foreign_keys", "validate", "sequences"};
  if (!kStages.contains(stage_)) compare::reject_request(fmt::format("`{}` is not a stage of the cut-over", stage_));
  if (stage_ == "create") return plan_table(work_.name);
  if ((stage_ == "foreign_keys" || stage_ == "validate") && source().foreign_keys.empty()) return;
  work_.target = read(work_.name, stage_ == "table" && !source().database_notes.empty());
  work_.present_columns = work_.target.columns;
  if (stage_ == "analyze") add(fmt::format("ANALYZE {}{}", dialect_ == Dialect::kMysql ? "TABLE " : "", name(work_.name)));
  if (stage_ == "sequences") plan_sequences(false);
  if (stage_ == "table" || stage_ == "check") plan_definition();
  for (const ForeignKey& key : source().foreign_keys) {
    if (stage_ == "foreign_keys" || stage_ == "check") plan_foreign_key(key);
    if (stage_ == "validate") plan_validation(key);
  }
}

void Planner::plan_definition() {
  work_.notes = missing_from(source().notes, work_.target.notes);
  work_.database_notes = missing_from(source().database_notes, work_.target.database_notes);
  for (const Column& column : source().columns) {
    const Column* const existing = work_.target.column(column.name);
    if (!column.generated.empty() && (existing == nullptr || existing->generated.empty())) {
      note("The target does not compute a generated column", fmt::format("{} AS {}", column.name, column.generated));
    } else if (existing == nullptr) {
      note(kNoColumn, column.name);
    }
  }
  plan_columns();
  find_nulls();
  plan_indexes();
  // MySQL copies the table to add AUTO_INCREMENT. PostgreSQL adds an identity at once, and then refuses some migrations of its column.
  if (!live_ || dialect_ == Dialect::kMysql) plan_sequences(!live_);
  plan_checks();
}

void Planner::plan_sequences(bool advance) {
  for (const Column& column : work_.source.columns) {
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
  const Column* const found = work_.target.column(source.name);
  if (found == nullptr || !found->generated.empty()) return nullptr;
  return &work_.target.columns[static_cast<std::size_t>(found - work_.target.columns.data())];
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

std::string Planner::alteration(std::string_view clauses) const {
  return fmt::format("ALTER TABLE {}{}{}", name(work_.name), clauses.starts_with('\n') ? "" : " ", clauses);
}

void Planner::alter(std::string_view clauses) {
  if (!clauses.empty()) add(alteration(clauses));
}

void Planner::note_default(const Column& source) {
  note(kNoTranslation, fmt::format("{} DEFAULT {}", source.name, source.default_value));
}

void Planner::record_conversion(const Column& source, const std::string& type) {
  work_.conversions.emplace_back(source.name, type);
}

void Planner::require_of(const Column& target, std::string_view suffix, const std::string& condition) {
  Check check;
  check.name = fmt::format("{}_{}", target.name, suffix);
  check.name_is_shared = true;
  check.expression = condition;
  work_.type_checks.emplace_back(target, std::move(check));
}

std::string Planner::shortened(const std::string& text) const {
  return text.size() <= name_bytes_max(dialect_) ? text : with_hash(text, name_bytes_max(dialect_));
}

Planner::Names Planner::name_choices(const Named& object) const {
  const std::size_t bytes_max = name_bytes_max(dialect_);
  const std::string qualified = work_.name.name + '_' + object.name;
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
  std::set<std::string> taken = work_.chosen_names;
  for (const std::string& used : names_in_use(space)) taken.insert(sql::lower_case(used));
  // PostgreSQL's index names and MySQL's constraint names are unique in the schema. Other tables may be planned, but not yet changed.
  const bool is_global = (space == NameSpace::kIndex) == (dialect_ == Dialect::kPostgres);
  if (object.name_is_shared && is_global) taken.insert(sql::lower_case(object.name));
  if (is_global) taken.insert(pending_names_.begin(), pending_names_.end());
  const Names choices = name_choices(object);
  const auto free = std::ranges::find_if(choices, [&](const std::string& choice) { return !taken.contains(sql::lower_case(choice)); });
  // If all are taken, the statement fails with the server's message.
  const std::string& chosen = free == choices.end() ? choices.back() : *free;
  // MySQL gives a foreign key and its index the same name.
  if (space == NameSpace::kIndex || dialect_ == Dialect::kPostgres) work_.chosen_names.insert(sql::lower_case(chosen));
  if (is_global && may_run_in_parallel()) pending_names_.insert(sql::lower_case(chosen));
  return chosen;
}

std::string Planner::response() {
  const bool checks = stage_ == "check";
  if (checks) work_ = {.probes = std::move(work_.probes), .conversions = std::move(work_.conversions)};
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("statements").begin_array();
  for (std::size_t i = 0; i < work_.statements.size(); ++i) {
    const Statement& statement = work_.statements[i];
    const std::string problem = applies_ ? work_.problems.at(i) : "";
    if (!statement.rows_problem.empty() && problem.empty()) continue;
    const char* const result = !applies_ ? "planned" : problem.empty() ? "done" : "failed";
    const std::string text = fmt::to_string(fmt::join(statement.steps, ";\n"));
    json.begin_object().key("sql").raw(json_of(text)).key("result").string(result).key("problem").raw(json_of(problem)).end_object();
  }
  json.end_array().key("conversions").begin_object();
  for (const auto& [column, type] : work_.conversions) json.raw_key(json_of(column)).raw(json_of(type));
  json.end_object().key("notes").raw(json_of(work_.notes)).key("database_notes").raw(json_of(work_.database_notes));
  json.key("violations").begin_array();
  if (checks) write_violations(json);
  json.end_array().end_object();
  return out;
}

}  // namespace sluice::cutover
