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
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::size_t kPlanCellColumnsMax = 40;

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

std::string plan_string(const json::value& object, std::string_view member) {
  const json::value& value = value_field(object, member);
  return value.is_string() ? std::string(value.get_string()) : "";
}

std::vector<std::string> plan_strings(const json::array& objects, std::string_view member) {
  std::vector<std::string> strings;
  for (const json::value& object : objects) strings.push_back(plan_string(object, member));
  return strings;
}

// A cell of the surveyed column that may be an identifier, and that the type would change. Null if the survey has seen none.
const json::value* changed_identifier(const json::value& surveyed, std::string_view type) {
  if (plan_kind(type) != TypeKind::kDecimal) return nullptr;
  const json::value* const padded = surveyed.as_object().if_contains("padded");
  return padded != nullptr || !is_integer_plan_type(type) ? padded : surveyed.as_object().if_contains("code");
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
  LoadPlanner(const CopyOptions& options, json::object survey, const json::object& table)
      : options_(options), survey_(std::move(survey)), table_(table), table_name_(plan_string(table_, "name")) {}

  Result<LoadPlan> plan() {
    if (const json::value& problem = value_field(survey_, "problem"); !problem.is_null()) return fail(survey_failure(options_, problem));
    for (const json::value& note : array_field(survey_, "notes")) notes_.emplace_back(in_command_terms(std::string(note.as_string())));
    if (options_.replace && value_field(table_, "may_hide_references") == true)
      notes_.emplace_back("Tables that this user cannot see are not checked for rows that lose their parent.");
    SLUICE_CHECK(match_columns());
    SLUICE_CHECK(read_requested_types());
    for (Column& column : columns_) SLUICE_CHECK(choose_type(column));
    SLUICE_TRY(const json::array key, choose_key());
    leave_out_null_fields(key);
    const json::array originals = keep_nanoseconds(key);
    const char* const mode = load_mode(options_);
    json::array loaded;
    json::array shown;
    json::array plan_texts;
    for (Column& column : columns_) {
      const json::value name = column.is_generated() || column.is_left_out ? json::value() : json::value(column.name);
      const std::string native = column.existing == nullptr || column.is_retyped ? "" : plan_string(*column.existing, "native");
      shown.emplace_back(json::object{{"source", column.source},
                                      {"name", name},
                                      {"type", native.empty() ? column.type : native},
                                      {"is_new", column.existing == nullptr},
                                      {"note", note_on(column)}});
      if (may_reject_text(column)) plan_texts.emplace_back(column.source);
      column.surveyed->as_object()["name"] = name;
      column.surveyed->as_object()["type"] = column.type;
      if (!name.is_null())
        loaded.emplace_back(
            json::object{{"name", name}, {"type", column.type}, {"is_new", column.existing == nullptr}, {"retype", column.is_retyped}});
    }
    loaded.insert(loaded.end(), originals.begin(), originals.end());
    const bool retypes = std::ranges::any_of(columns_, &Column::is_retyped);
    LoadPlan plan{.source = survey_.as_object(),
                  .load = {{"mode", mode}, {"key", key}, {"columns", loaded}, {"retype", retypes}},
                  .shown = {{"table", table_name_},
                            {"mode", mode},
                            {"rows", number_or_zero(survey_, "rows")},
                            {"key", key},
                            {"columns", shown},
                            {"notes", notes_}}};
    plan.text = text_of(shown);
    plan.text_columns = std::move(plan_texts);
    return plan;
  }

 private:
  struct Column {
    json::value* surveyed = nullptr;
    const json::value* existing = nullptr;  // in the table
    std::string source{};
    std::string name{};
    std::string type{};
    bool is_requested = false;  // `type` comes from --type
    bool is_retyped = false;
    bool is_left_out = false;

    [[nodiscard]] bool is_generated() const { return existing != nullptr && value_field(*existing, "generated") == true; }
  };

  [[nodiscard]] bool table_exists() const { return value_field(table_, "exists") == true; }

  Result<void> match_columns() {
    const std::vector<std::string> sources = plan_strings(array_field(survey_, "columns"), "source");
    if (sources.empty()) return {};
    const std::vector<std::string> names = options_.snake_case ? snake_case_names(sources) : sources;
    const json::array& existing = array_field(table_, "columns");
    std::vector<std::string> unfilled = plan_strings(existing, "name");
    SLUICE_TRY(const auto matches, match_column_names(names, unfilled));
    for (std::size_t i = 0; i < sources.size(); ++i) {
      json::value& surveyed = survey_.as_object()["columns"].as_array()[i];
      const std::optional<std::size_t> match = matches[i];
      columns_.push_back({.surveyed = &surveyed,
                          .existing = match ? &existing[*match] : nullptr,
                          .source = sources[i],
                          .name = match ? std::exchange(unfilled[*match], {}) : names[i],
                          .type = plan_string(surveyed, "type")});
    }
    std::erase(unfilled, "");
    if (unfilled.empty()) return {};
    const auto is_matched = [](const Column& column) {
      return column.existing != nullptr && value_field(*column.surveyed, "is_file") != true;
    };
    if (std::ranges::none_of(columns_, is_matched)) {
      return fail(
          Error(CopyErrc::kFailed, fmt::format("no column of the input matches table {}; nothing was copied", table_name_))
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

  Result<void> read_requested_types() {
    for (const std::string& assignment : options_.types) {
      const std::size_t equals = assignment.rfind('=');
      if (equals == std::string::npos) return fail(Errc::kInvalidArgument, "write --type COLUMN=TYPE, such as --type zip=text");
      const Result<Column*> found = find("--type", assignment.substr(0, equals));
      // The same command loads each day's files, and today's may lack the column.
      if (!found && found.error().is(Errc::kInvalidArgument) && selects_files(options_) && table_exists()) continue;
      SLUICE_TRY(Column* const column, found);
      SLUICE_TRY(column->type, requested_type(assignment.substr(equals + 1)));
      column->is_requested = true;
    }
    return {};
  }

  Result<void> choose_type(Column& column) const {
    if (column.existing != nullptr) SLUICE_CHECK(follow_table(column));
    const json::value& tie = value_field(*column.surveyed, "tie");
    if (tie.is_null() || column.is_generated() || plan_kind(column.type) == TypeKind::kString) return {};
    return fail(survey_failure(options_, tie));
  }

  [[nodiscard]] bool has_guessed_type(const Column& column) const {
    return column.existing != nullptr && is_guessed_kind(plan_kind(plan_string(*column.existing, "type"))) &&
           (value_field(table_, "is_ours") == true || value_field(*column.existing, "widens") == true);
  }

  [[nodiscard]] bool may_reject_text(const Column& column) const {
    const bool has_text = value_field(*column.surveyed, "has_text") == true && changed_identifier(*column.surveyed, column.type) == nullptr;
    return has_text && has_guessed_type(column) && !column.is_retyped && !column.is_requested;
  }

  // Whether the input has values that an earlier guess would reject or change. With --bad-rows, a stray text is a bad row instead.
  [[nodiscard]] bool outgrows(const Column& column, const std::string& declared) const {
    if (changed_identifier(*column.surveyed, declared) != nullptr) return true;
    if (!has_guessed_type(column) || !value_field(*column.surveyed, "tie").is_null()) return false;
    if (plan_kind(column.type) != TypeKind::kString) return !holds_kind(plan_kind(declared), plan_kind(column.type));
    return value_field(*column.surveyed, "has_text") == true && options_.bad_rows.empty();
  }

  Result<void> follow_table(Column& column) const {
    const std::string declared = plan_string(*column.existing, "type");
    // A SQLite column without a type stores any value.
    if (declared == "auto" && plan_string(*column.existing, "native").empty()) return {};
    const TypeKind kind = plan_kind(column.type);
    const bool is_same_kind = kind == plan_kind(declared);
    // Otherwise a regular load would change a column's type whenever its texts happen to be numbers.
    const bool leaves_text =
        plan_kind(declared) == TypeKind::kString && !is_same_kind && value_field(*column.surveyed, "typed_by_option") == true;
    const bool is_ours = value_field(table_, "is_ours") == true;
    if (options_.replace && is_ours) {
      column.is_retyped = column.is_requested ? column.type != declared : leaves_text || outgrows(column, declared);
    } else {
      // Text keeps the rows that the table has.
      column.is_retyped = column.is_requested && kind == TypeKind::kString && has_guessed_type(column);
    }
    if (column.is_retyped) return {};
    if (is_ours && !column.is_requested && kind == TypeKind::kTimestampTz && plan_kind(declared) == TypeKind::kTimestamp) {
      return fail(Error(CopyErrc::kFailed, fmt::format("column {} of table {} has no time zone, so the input's times would be changed; "
                                                       "nothing was copied",
                                                       column.name, table_name_))
                      .with("hint", fmt::format("To keep the zones, pass --type '{0}=text'. To drop them, pass --type '{0}=timestamp'.",
                                                column.source)));
    }
    // A few new rows may have nothing but NA in a column of numbers.
    if (selects_files(options_) && plan_kind(declared) == TypeKind::kDecimal && value_field(*column.surveyed, "is_missing") == true)
      column.surveyed->at("spelling").as_object()["missing"] = true;
    // Only the user may decide that 007 is a number. The source checks each value, because the survey reads no values of Parquet or Avro.
    if (!column.is_requested && kind == TypeKind::kString && value_field(*column.existing, "widens") == true) {
      column.surveyed->as_object()["rejects_padded"] = true;
      column.surveyed->as_object()["rejects_codes"] = is_integer_plan_type(declared);
    }
    if (column.is_requested && !is_same_kind) {
      return fail(Errc::kInvalidArgument,
                  fmt::format("column {} of table {} already has the type {}; alter or drop the table, or leave out --type", column.name,
                              table_name_, plan_string(*column.existing, "native")));
    }
    // The sink needs the input's own type to widen a numeric column.
    if (!is_same_kind || kind != TypeKind::kDecimal) column.type = declared;
    return {};
  }

  Result<json::array> choose_key() {
    std::vector<std::string> names = options_.key;
    if (names.empty() && options_.upsert) names = json::value_to<std::vector<std::string>>(json::value(array_field(table_, "key")));
    if (names.empty() && options_.upsert)
      return fail(Errc::kInvalidArgument, fmt::format("table {} has no primary key; name the key's columns with --key", table_name_));
    json::array key;
    for (const std::string& name : names) {
      SLUICE_TRY(const Column* const column, find(options_.key.empty() ? "the primary key" : "--key", name));
      key.emplace_back(column->name);
    }
    return key;
  }

  // As in a job, a JSON field that is always null creates no column in a SQL table.
  void leave_out_null_fields(const json::array& key) {
    const auto is_null = [](const Column& column) { return value_field(*column.surveyed, "is_null") == true; };
    if (!value_field(table_, "exists").is_bool() || std::ranges::all_of(columns_, is_null)) return;
    for (Column& column : columns_) {
      const bool is_key = std::ranges::count(key, json::value(column.name)) > 0;
      column.is_left_out = is_null(column) && column.existing == nullptr && !column.is_requested && !is_key;
    }
  }

  // A key cannot have an original. A load that sets bad rows aside cannot add the column for one later, so this returns those columns.
  json::array keep_nanoseconds(const json::array& key) {
    json::array originals;
    for (Column& column : columns_) {
      if (column.existing != nullptr || column.is_requested || value_field(*column.surveyed, "has_nanoseconds") != true) continue;
      const std::string original = values::original_column(column.name);
      if (std::ranges::count(key, json::value(column.name)) > 0 || std::ranges::count(columns_, original, &Column::name) > 0) {
        column.type = "string";
      } else if (!options_.bad_rows.empty() && value_field(table_, "exists").is_bool()) {
        originals.emplace_back(json::object{{"name", original}, {"type", "string"}, {"is_new", true}, {"retype", false}});
      }
    }
    return originals;
  }

  [[nodiscard]] std::string note_on(const Column& column) const {
    if (column.is_left_out) return "not created, because it is always null; --type creates it";
    if (column.is_generated()) return "not loaded, because the table computes it";
    const json::value& surveyed = *column.surveyed;
    const bool is_text = plan_kind(column.type) == TypeKind::kString;
    const bool is_inferred = (column.existing == nullptr || column.is_retyped) && !column.is_requested;
    std::vector<std::string> parts;
    if (value_field(surveyed, "is_file") == true) parts.emplace_back("the name of the row's file");
    if (column.name != column.source) parts.push_back(fmt::format("from \"{}\"", column.source));
    if (column.existing == nullptr && table_exists()) parts.emplace_back("a new column, which is added to the table");
    if (plan_kind(plan_string(surveyed, "type")) == TypeKind::kTimestampTz && plan_kind(column.type) == TypeKind::kTimestamp)
      parts.emplace_back("the input's time zones are not stored");
    if (column.is_retyped) parts.push_back("was " + plan_string(*column.existing, "native"));
    if (value_field(surveyed, "guess").is_string() && (!is_text || (is_inferred && value_field(surveyed, "forced_by").is_null())))
      parts.push_back(plan_string(surveyed, "guess"));
    const json::value* const identifier =
        changed_identifier(surveyed, column.is_retyped && !column.is_requested ? plan_string(*column.existing, "type") : column.type);
    if (const json::value& tie = value_field(surveyed, "tie"); is_inferred && !tie.is_null()) {
      std::vector<std::string> settings;
      for (const json::value& choice : array_field(tie, "choices")) {
        for (const json::value& setting : array_field(choice, "options")) settings.emplace_back(setting.as_string());
      }
      parts.push_back(fmt::format("{}; choose with --source-option {}", plan_string(tie, "text"), fmt::join(settings, " or ")));
    } else if (const json::value& cell = identifier != nullptr ? *identifier : value_field(surveyed, "forced_by");
               (is_inferred || identifier != nullptr || plan_kind(column.type) == TypeKind::kDecimal) && !cell.is_null()) {
      parts.push_back(fmt::format("{} \"{}\" in line {} of {}", is_inferred || is_text ? "text because of" : "the table must convert",
                                  shorten(plan_string(cell, "text"), kPlanCellColumnsMax), number_or_zero(cell, "line"),
                                  std::filesystem::path(plan_string(cell, "file")).filename().string()));
    }
    return in_command_terms(fmt::to_string(fmt::join(parts, "; ")));
  }

  [[nodiscard]] std::string text_of(const json::array& shown) const {
    const char* const table = !value_field(table_, "exists").is_bool() ? "" : table_exists() ? "the table " : "the new table ";
    const char* const effect = !table_exists() ? "" : options_.replace ? ", in place of its rows" : options_.upsert ? ", by key" : "";
    std::string text = fmt::format("Plan: load {} into {}{}{}.\n", counted_noun(number_or_zero(survey_, "rows"), "row"), table,
                                   printable(table_name_), effect);
    for (const json::value& note : notes_) text += printable(note.get_string()) + '\n';
    Table columns({"COLUMN", "TYPE", "NOTE"});
    for (const json::value& column : shown) {
      const std::string name = text_field(column, value_field(column, "name").is_null() ? "source" : "name");
      columns.add(
          {shorten(name, kPlanCellColumnsMax), shorten(text_field(column, "type"), kPlanCellColumnsMax), text_field(column, "note")});
    }
    return columns.empty() ? text : text + columns.text();
  }

  const CopyOptions& options_;
  json::value survey_;
  json::value table_;
  std::string table_name_;
  std::vector<Column> columns_;
  json::array notes_;
};

}  // namespace

Result<LoadPlan> plan_load(const CopyOptions& options, json::object survey, const json::object& table) {
  return LoadPlanner(options, std::move(survey), table).plan();
}

}  // namespace sluice::app
