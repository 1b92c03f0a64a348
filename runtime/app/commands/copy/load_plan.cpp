// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_plan.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <stdexcept>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/change/type.hpp>
#include <sluice/values/storage.hpp>

#include "runtime/app/commands/copy/advice.hpp"
#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/exact_values.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/app/commands/copy/sheet_columns.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/text.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::size_t kPlanCellColumnsMax = 40;
constexpr std::size_t kPlanCellBytesMax = 4096;

// SQL's names for the types of --type.
constexpr auto kSqlTypeNames = std::to_array<std::pair<std::string_view, std::string_view>>({{"text", "string"},
                                                                                             {"varchar", "string"},
                                                                                             {"smallint", "int16"},
                                                                                             {"int", "int32"},
                                                                                             {"integer", "int32"},
                                                                                             {"bigint", "int64"},
                                                                                             {"numeric", "decimal"},
                                                                                             {"real", "float"},
                                                                                             {"double precision", "double"},
                                                                                             {"bool", "boolean"},
                                                                                             {"datetime", "timestamp"},
                                                                                             {"jsonb", "json"},
                                                                                             {"bytea", "binary"},
                                                                                             {"blob", "binary"}});

Type plan_type(std::string_view text) {
  try {
    return parse_type(text);
  } catch (const std::invalid_argument&) {
    return {};
  }
}

Result<std::string> requested_type(const std::string& given) {
  std::string text = given;
  const std::size_t length = std::min(text.find_first_of("(<"), text.size());
  for (std::size_t i = 0; i < length; ++i) text[i] = static_cast<char>(std::tolower(static_cast<unsigned char>(text[i])));
  const std::string word = text.substr(0, length);
  for (const auto& [sql, own] : kSqlTypeNames) {
    if (word == sql) text.replace(0, length, own);
  }
  if (const Type type = plan_type(text); type.kind > TypeKind::kOther) return format_type(type);
  return fail(Errc::kInvalidArgument, fmt::format("--type does not know `{}`; use text, bigint, decimal(P,S), double, boolean, date, time, "
                                                  "timestamp, timestamptz, uuid, json or binary",
                                                  given));
}

// All numbers count as decimals.
TypeKind plan_kind(std::string_view type) {
  const TypeKind kind = plan_type(type).kind;
  return kind >= TypeKind::kInt16 && kind <= TypeKind::kDecimal ? TypeKind::kDecimal : kind;
}

bool is_integer_plan_type(std::string_view type) {
  const TypeKind kind = plan_type(type).kind;
  return kind >= TypeKind::kInt16 && kind <= TypeKind::kInt64;
}

// A cell of the surveyed column that may be an identifier, and that the type would change. Null if the survey has seen none.
const SurveyedCell* changed_identifier(const SurveyedColumn& surveyed, std::string_view type) {
  if (plan_kind(type) != TypeKind::kDecimal) return nullptr;
  const std::optional<SurveyedCell>& cell = surveyed.padded || !is_integer_plan_type(type) ? surveyed.padded : surveyed.code;
  return cell ? &*cell : nullptr;
}

// The type without its parameters, except for a decimal.
std::string_view inferred_part(std::string_view type) {
  return type.starts_with("decimal") ? type : type.substr(0, type.find('('));
}

// The kinds that a survey chooses for cells.
bool is_guessed_kind(TypeKind kind) {
  using enum TypeKind;
  return kind == kDecimal || kind == kBool || kind == kDate || kind == kTimestamp || kind == kTimestampTz;
}

// Whether a column of the kind `declared` takes every value of the kind `surveyed`.
bool holds_kind(TypeKind declared, TypeKind surveyed) {
  using enum TypeKind;
  if (declared == kTimestampTz) return surveyed == kDate || surveyed == kTimestamp || surveyed == kTimestampTz;
  return declared == surveyed || (declared == kTimestamp && surveyed == kDate);
}

class LoadPlanner {
 public:
  LoadPlanner(const CopyOptions& options, InputSurvey survey, const TableFacts& table, CopyAddress::Kind destination,
              const UntypedInspector& inspect)
      : options_(options), survey_(std::move(survey)), table_(table), destination_(destination), inspect_(inspect) {}

  Result<LoadPlan> plan() {
    if (survey_.problem) return fail(survey_failure(options_, *survey_.problem));
    for (const std::string& note : survey_.notes) notes_.push_back(in_command_terms(note));
    if (options_.replace && table_.may_hide_references)
      notes_.emplace_back("Tables that this user cannot see are not checked for rows that lose their parent.");
    const std::vector<SurveyedColumn> unloaded = take_originals(survey_.columns, table_);
    SLUICE_CHECK(match_columns());
    SLUICE_CHECK(read_requested_types());
    SLUICE_CHECK(settle_untyped_columns());
    for (Column& column : columns_) SLUICE_CHECK(choose_type(column));
    SLUICE_TRY(const std::vector<std::string> key, choose_key());
    leave_out_null_fields(key);
    const json::array originals = keep_nanoseconds(key);
    LoadPlan plan{
        .source = survey_.raw, .text = text(), .rows = survey_.rows, .is_sparse = survey_.is_sparse, .selection = survey_.selection};
    json::array read;
    json::array loaded;
    json::array shown;
    for (const Column& column : columns_) {
      shown.emplace_back(json::object{{"source", column.source},
                                      {"name", column.loaded_name()},
                                      {"type", column.shown_type()},
                                      {"is_new", column.existing == nullptr},
                                      {"note", note_on(column)}});
      if (may_reject_text(column)) plan.text_columns.push_back(column.source);
      read.emplace_back(source_column(column));
      if (!column.is_loaded()) continue;
      loaded.emplace_back(json::object{{"name", column.name},
                                       {"type", is_untyped(column) ? "auto" : column.sent_type()},
                                       {"is_new", column.is_first_typed()},
                                       {"retype", column.is_retyped},
                                       {"is_inferred", inferred_part(column.type) == inferred_part(column.surveyed->type)}});
      if (is_interval(*column.surveyed, column.type)) loaded.back().as_object()["is_interval"] = true;
    }
    for (const SurveyedColumn& original : unloaded) read.emplace_back(original.raw);
    loaded.insert(loaded.end(), originals.begin(), originals.end());
    const char* const mode = load_mode(options_);
    plan.has_columns = !loaded.empty();
    plan.source.erase("selection");
    plan.source["columns"] = std::move(read);
    plan.load = {
        {"mode", mode}, {"key", as_json(key)}, {"columns", loaded}, {"retype", std::ranges::any_of(columns_, &Column::is_retyped)}};
    plan.shown = {{"table", table_.name}, {"mode", mode},     {"rows", survey_.rows},
                  {"key", as_json(key)},  {"columns", shown}, {"notes", as_json(notes_)}};
    return plan;
  }

 private:
  struct Column {
    SurveyedColumn* surveyed = nullptr;
    const ColumnFacts* existing = nullptr;
    std::string source{};
    std::string name{};
    std::string type{};
    bool is_requested = false;  // `type` comes from --type
    bool is_retyped = false;
    bool is_left_out = false;
    bool settles = false;     // the table's column is untyped so far, and gets `type`
    bool stays_text = false;  // it is untyped, but cannot get the type of the input's values

    [[nodiscard]] bool is_generated() const { return existing != nullptr && existing->generated; }
    [[nodiscard]] bool is_loaded() const { return !is_generated() && !is_left_out; }
    [[nodiscard]] bool keeps_type() const { return existing != nullptr && !is_retyped && !settles; }
    [[nodiscard]] bool is_first_typed() const { return existing == nullptr || settles; }
    [[nodiscard]] json::value loaded_name() const { return is_loaded() ? json::value(name) : json::value(); }
    [[nodiscard]] std::string shown_type() const {
      return keeps_type() && !existing->native.empty() ? existing->native : is_interval(*surveyed, type) ? "interval" : type;
    }
    // A document travels as text, because a record cannot tell JSON's null from SQL's.
    [[nodiscard]] std::string sent_type() const { return is_loaded() && keeps_type() && existing->type == "json" ? "other" : type; }
  };

  [[nodiscard]] json::object source_column(const Column& column) const {
    json::object out = column.surveyed->raw;
    out["name"] = column.loaded_name();
    out["type"] = column.sent_type();
    if (!column.is_loaded()) return out;
    const bool is_array = destination_ == CopyAddress::Kind::kPostgres && (!column.keeps_type() || !column.existing->widens);
    if (is_array && column.type == "list<json>") out["form"] = "json_text";
    const char* const form = column.keeps_type() ? form_of_input(column.surveyed->type, *column.existing, destination_) : nullptr;
    if (form != nullptr) out["form"] = form;
    add_sheet_forms(*column.surveyed, column.keeps_type() ? column.existing : nullptr, destination_, out);
    return out;
  }

  Result<void> match_columns() {
    std::vector<std::string> sources(survey_.columns.size());
    std::ranges::transform(survey_.columns, sources.begin(), &SurveyedColumn::source);
    if (sources.empty()) return {};
    const std::vector<std::string> names = options_.snake_case ? snake_case_names(sources) : sources;
    std::vector<std::string> unfilled = table_.column_names();
    SLUICE_TRY(const auto matches, match_column_names(names, unfilled));
    for (std::size_t i = 0; i < sources.size(); ++i) {
      const std::optional<std::size_t> match = matches[i];
      const ColumnFacts* const existing = match ? &table_.columns[*match] : nullptr;
      choose_duration_type(survey_.columns[i], existing != nullptr && !existing->is_untyped ? existing : nullptr,
                           options_.replace && table_.is_ours, destination_);
      columns_.push_back({.surveyed = &survey_.columns[i],
                          .existing = existing,
                          .source = sources[i],
                          .name = match ? std::exchange(unfilled[*match], {}) : names[i],
                          .type = survey_.columns[i].type});
    }
    std::erase(unfilled, "");
    if (unfilled.empty()) return {};
    const auto is_matched = [](const Column& column) { return column.existing != nullptr && !column.surveyed->is_file; };
    if (std::ranges::none_of(columns_, is_matched)) {
      return fail(
          Error(CopyErrc::kFailed, fmt::format("no column of the input matches table {}; nothing was copied", table_.name))
              .with("the input has", fmt::to_string(fmt::join(sources, ", ")))
              .with("the table has", fmt::to_string(fmt::join(unfilled, ", ")))
              .with("hint",
                    R"(Choose another table with --table. If the input has no header, pass --source-option 'csv.columns=["a","b"]'.)"));
    }
    notes_.emplace_back(fmt::format("The input has no values for {}.", fmt::join(unfilled, ", ")));
    return {};
  }

  // An option can name a column as the input or as the table does.
  Result<Column*> find(std::string_view option, const std::string& name) {
    std::vector<std::string> sources;
    for (const auto member : {&Column::source, &Column::name}) {
      if (const auto found = std::ranges::find(columns_, name, member); found != columns_.end()) return &*found;
    }
    sources.reserve(columns_.size());
    for (const Column& column : columns_) sources.push_back(column.source);
    SLUICE_TRY(const auto matches, match_column_names({name}, sources));
    if (const auto match = matches.front()) return &columns_[*match];
    return fail(Errc::kInvalidArgument, fmt::format("{} names the column `{}`, but the input has {}", option, name,
                                                    sources.empty() ? "no columns" : fmt::format("only {}", fmt::join(sources, ", "))));
  }

  // A file without bytes has no columns for the options to name.
  [[nodiscard]] bool is_without_bytes() const { return columns_.empty() && survey_.rows == 0; }

  // Whether the sink creates the column without choosing its type.
  [[nodiscard]] bool is_untyped(const Column& column) const {
    return table_.is_sql() && column.existing == nullptr && column.surveyed->is_empty && !column.is_requested;
  }

  // An untyped column counts as a new one, unless another writer has filled it or this user cannot alter it.
  Result<void> settle_untyped_columns() {
    std::vector<Column*> due;
    std::vector<std::string> changing;
    for (Column& column : columns_) {
      if (column.existing == nullptr || !column.existing->is_untyped || (column.surveyed->is_empty && !column.is_requested)) continue;
      due.push_back(&column);
      if (column.type != column.existing->type) changing.push_back(column.name);
    }
    if (due.empty() || !inspect_) return {};
    SLUICE_TRY(const UntypedFacts found, inspect_(changing));
    for (Column* const column : due) {
      column->settles = found.may_alter && std::ranges::count(found.kept, column->name) == 0;
      // A SQLite column without a type stores any value.
      if (column->settles || column->is_requested || column->existing->native.empty()) continue;
      column->stays_text = std::exchange(column->type, "string") != "string";
      column->settles = found.may_alter;
    }
    return {};
  }

  Result<void> read_requested_types() {
    if (is_without_bytes()) return {};
    for (const std::string& assignment : options_.types) {
      const std::size_t equals = assignment.rfind('=');
      if (equals == std::string::npos) return fail(Errc::kInvalidArgument, "write --type COLUMN=TYPE, such as --type zip=text");
      const Result<Column*> found = find("--type", assignment.substr(0, equals));
      // The same command loads each day's files, and today's may lack the column.
      if (!found && found.error().is(Errc::kInvalidArgument) && selects_files(options_) && table_.is_present()) continue;
      SLUICE_TRY(Column* const column, found);
      SLUICE_TRY(column->type, requested_type(assignment.substr(equals + 1)));
      column->is_requested = true;
    }
    return {};
  }

  Result<void> choose_type(Column& column) const {
    if (!column.is_first_typed()) SLUICE_CHECK(follow_table(column));
    const std::optional<SurveyProblem>& tie = column.surveyed->tie;
    if (!tie || column.is_generated() || plan_kind(column.type) == TypeKind::kString) return {};
    return fail(survey_failure(options_, *tie));
  }

  [[nodiscard]] bool has_guessed_type(const Column& column) const {
    return column.existing != nullptr && is_guessed_kind(plan_kind(column.existing->type)) && (table_.is_ours || column.existing->widens);
  }

  [[nodiscard]] bool may_reject_text(const Column& column) const {
    const bool has_text = column.surveyed->has_text && changed_identifier(*column.surveyed, column.type) == nullptr;
    return has_text && has_guessed_type(column) && !column.is_retyped && !column.is_requested;
  }

  // Whether the input has values that an earlier guess would reject or change. With --bad-rows, a stray text is a bad row instead.
  [[nodiscard]] bool outgrows(const Column& column, const std::string& declared) const {
    if (changed_identifier(*column.surveyed, declared) != nullptr) return true;
    if (!has_guessed_type(column) || column.surveyed->tie) return false;
    if (plan_kind(column.type) != TypeKind::kString) return !holds_kind(plan_kind(declared), plan_kind(column.type));
    return column.surveyed->has_text && options_.bad_rows.empty();
  }

  Result<void> follow_table(Column& column) const {
    const std::string& declared = column.existing->type;
    // A SQLite column without a type stores any value.
    if (declared == "auto" && column.existing->native.empty()) return {};
    const TypeKind kind = plan_kind(column.type);
    const bool is_same_kind = kind == plan_kind(declared);
    // Otherwise a regular load would change a column's type whenever its texts happen to be numbers.
    const bool leaves_text = plan_kind(declared) == TypeKind::kString && !is_same_kind && column.surveyed->typed_by_option;
    if (options_.replace && table_.is_ours) {
      column.is_retyped =
          column.is_requested ? column.type != declared : leaves_text || column.surveyed->replaces_type || outgrows(column, declared);
    } else {
      // Text keeps the rows that the table has.
      column.is_retyped = column.is_requested && kind == TypeKind::kString && has_guessed_type(column);
    }
    if (column.is_retyped) return {};
    if (table_.is_ours && !column.is_requested && kind == TypeKind::kTimestampTz && plan_kind(declared) == TypeKind::kTimestamp) {
      return fail(Error(CopyErrc::kFailed, fmt::format("column {} of table {} has no time zone, so the input's times would be changed; "
                                                       "nothing was copied",
                                                       column.name, table_.name))
                      .with("hint", fmt::format("To keep the zones, pass --type '{0}=text'. To drop them, pass --type '{0}=timestamp'.",
                                                column.source)));
    }
    // A few new rows may have nothing but NA in a column of numbers.
    if (selects_files(options_) && plan_kind(declared) == TypeKind::kDecimal && column.surveyed->is_missing)
      column.surveyed->raw["spelling"].as_object()["missing"] = true;
    // Only the user may decide that 007 is a number. The source checks each value, because the survey reads no values of Parquet or Avro.
    if (!column.is_requested && kind == TypeKind::kString && column.existing->widens) {
      column.surveyed->raw["rejects_padded"] = true;
      column.surveyed->raw["rejects_codes"] = is_integer_plan_type(declared);
    }
    if (column.is_requested && !is_same_kind) {
      return fail(Errc::kInvalidArgument,
                  fmt::format("column {} of table {} already has the type {}; alter or drop the table, or leave out --type", column.name,
                              table_.name, column.existing->native));
    }
    // The sink needs the input's own type to widen a numeric column.
    if (!is_same_kind || kind != TypeKind::kDecimal) column.type = declared;
    return {};
  }

  Result<std::vector<std::string>> choose_key() {
    if (is_without_bytes()) return std::vector<std::string>();
    std::vector<std::string> names = options_.key;
    if (names.empty() && options_.upsert) names = table_.key;
    if (names.empty() && options_.upsert)
      return fail(Errc::kInvalidArgument, fmt::format("table {} has no primary key; name the key's columns with --key", table_.name));
    std::vector<std::string> key;
    for (const std::string& name : names) {
      SLUICE_TRY(const Column* const column, find(options_.key.empty() ? "the primary key" : "--key", name));
      key.emplace_back(column->name);
    }
    return key;
  }

  // As in a job, a field that is always null creates no column in a SQL table.
  void leave_out_null_fields(const std::vector<std::string>& key) {
    const auto is_null = [](const Column& column) { return column.surveyed->is_null; };
    if (!table_.is_sql() || std::ranges::all_of(columns_, is_null)) return;
    for (Column& column : columns_) {
      const bool is_key = std::ranges::count(key, column.name) > 0;
      column.is_left_out = is_null(column) && column.existing == nullptr && !column.is_requested && !is_key;
    }
  }

  // A key cannot have an original. A load that sets bad rows aside cannot add the column for one later, so this returns those columns.
  json::array keep_nanoseconds(const std::vector<std::string>& key) {
    json::array originals;
    for (Column& column : columns_) {
      if (!column.is_first_typed() || column.stays_text || column.is_requested || !column.surveyed->has_nanoseconds) continue;
      const std::string original = values::original_column(column.name);
      if (std::ranges::count(key, column.name) > 0 || std::ranges::count(columns_, original, &Column::name) > 0) {
        column.type = "string";
      } else if (!options_.bad_rows.empty() && table_.is_sql()) {
        originals.emplace_back(json::object{{"name", original}, {"type", "string"}, {"is_new", true}, {"retype", false}});
      }
    }
    return originals;
  }

  [[nodiscard]] std::string note_on(const Column& column) const {
    if (column.is_left_out) return "not created, because it is always null; --type creates it";
    if (column.is_generated()) return "not loaded, because the table computes it";
    const SurveyedColumn& surveyed = *column.surveyed;
    const bool is_text = plan_kind(column.type) == TypeKind::kString;
    const bool is_inferred = !column.keeps_type() && !column.stays_text && !column.is_requested;
    std::vector<std::string> parts;
    if (surveyed.is_file) parts.emplace_back("the name of the row's file");
    if (column.name != column.source) parts.push_back(fmt::format("from \"{}\"", column.source));
    if (column.existing == nullptr && table_.is_present()) parts.emplace_back("a new column, which is added to the table");
    if (plan_kind(surveyed.type) == TypeKind::kTimestampTz && plan_kind(column.type) == TypeKind::kTimestamp)
      parts.emplace_back("the input's time zones are not stored");
    if (is_untyped(column)) parts.emplace_back("no values yet, so a later load chooses its type");
    if (column.settles && !column.stays_text) parts.emplace_back("had no values so far");
    if (column.stays_text)
      parts.emplace_back(column.settles ? "stays text, because it is in use" : "stays text, because this user may not alter the table");
    if (column.is_retyped) parts.push_back("was " + column.existing->native);
    if (!surveyed.guess.empty() && (!is_text || (is_inferred && !surveyed.forced_by))) parts.push_back(surveyed.guess);
    const SurveyedCell* const identifier =
        changed_identifier(surveyed, column.is_retyped && !column.is_requested ? column.existing->type : column.type);
    const SurveyedCell* const cell = identifier == nullptr && surveyed.forced_by ? &*surveyed.forced_by : identifier;
    if (is_inferred && surveyed.tie) {
      std::vector<std::string> settings;
      for (const SurveyChoice& choice : surveyed.tie->choices)
        settings.insert(settings.end(), choice.options.begin(), choice.options.end());
      parts.push_back(fmt::format("{}; choose with --source-option {}", surveyed.tie->text, fmt::join(settings, " or ")));
    } else if (cell != nullptr && (is_inferred || identifier != nullptr || plan_kind(column.type) == TypeKind::kDecimal)) {
      parts.push_back(fmt::format("{} \"{}\" in line {} of {}", is_inferred || is_text ? "text because of" : "the table must convert",
                                  shorten(cell->text, kPlanCellColumnsMax), cell->line,
                                  std::filesystem::path(cell->file).filename().string()));
    }
    return in_command_terms(fmt::to_string(fmt::join(parts, "; ")));
  }

  [[nodiscard]] std::string text() const {
    const char* const table = !table_.is_sql() ? "" : table_.is_present() ? "the table " : "the new table ";
    const char* const effect = !table_.is_present() ? "" : options_.replace ? ", in place of its rows" : options_.upsert ? ", by key" : "";
    std::string text =
        fmt::format("Plan: load {} into {}{}{}.\n", counted_noun(survey_.rows, "row"), table, printable(table_.name), effect);
    for (const std::string& note : notes_) text += printable(note) + '\n';
    Table columns({"COLUMN", "TYPE", "NOTE"});
    const auto cell = [](const std::string& content) { return clean_text(content, kPlanCellBytesMax); };
    for (const Column& column : columns_) {
      columns.add({shorten(cell(column.is_loaded() ? column.name : column.source), kPlanCellColumnsMax),
                   shorten(cell(column.shown_type()), kPlanCellColumnsMax), cell(note_on(column))});
    }
    return columns.empty() ? text : text + columns.text();
  }

  const CopyOptions& options_;
  InputSurvey survey_;
  const TableFacts& table_;
  CopyAddress::Kind destination_;
  const UntypedInspector& inspect_;
  std::vector<Column> columns_;
  std::vector<std::string> notes_;
};

}  // namespace

Result<LoadPlan> plan_load(const CopyOptions& options, InputSurvey survey, const TableFacts& table, CopyAddress::Kind destination,
                           const UntypedInspector& inspect) {
  return LoadPlanner(options, std::move(survey), table, destination, inspect).plan();
}

}  // namespace sluice::app
