// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/load_steps.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <fstream>
#include <sstream>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

constexpr const char* kLoadRefusedCode = "load.refused";

void write_loaded_column(const LoadedTable::Column& column, JsonWriter& json) {
  json.begin_object().key("name").string(column.name).key("type").string(format_type(column.type)).key("native").string(column.native);
  json.key("required").boolean(column.required).key("generated").boolean(column.generated).key("widens").boolean(column.widens);
  json.key("is_untyped").boolean(column.is_untyped).end_object();
}

std::string loaded_table_json(const LoadedTable& table) {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().key("name").string(table.name).key("exists").boolean(table.exists).key("has_rows");
  table.has_rows ? json.boolean(*table.has_rows) : json.null();
  json.key("is_ours").boolean(table.is_ours).key("may_hide_references").boolean(table.may_hide_references);
  json.key("neighbours").strings(table.neighbours).key("key").strings(table.key).key("columns").begin_array();
  for (const LoadedTable::Column& column : table.columns) write_loaded_column(column, json);
  json.end_array().key("known");
  if (table.known) {
    json.begin_object().key("files").number(table.known->files).key("last_entry").number(table.known->last_entry).end_object();
  } else {
    json.null();
  }
  json.end_object();
  return out;
}

std::string folded_table_name(std::string_view name, bool folds_separators) {
  std::string folded = lower_case(name);
  const auto is_separator = [](char c) { return c == ' ' || c == '-' || c == '.'; };
  if (folds_separators) std::ranges::replace_if(folded, is_separator, '_');
  return folded;
}

std::string_view load_state_name(LoadState state) {
  constexpr auto kStates = std::to_array<std::string_view>({"none", "staged", "published", "unknown"});
  return kStates.at(static_cast<std::size_t>(state));
}

std::optional<std::uint64_t> staged_rows_in(JsonValue request) {
  if (!request["rows"].exists()) return std::nullopt;
  return compare::integer_argument<std::uint64_t>(request["rows"].text(), "rows");
}

// The steps for the loads that the command has listed in a file, because their plans may exceed the size of an action's arguments.
class ListedLoads {
 public:
  ListedLoads(LoadSteps& own, const LoadSettings& load) : own_(own) {
    const std::string path = load.ledger.directory + "/loads.json";
    std::ostringstream text;
    if (!load.is_set || !(text << std::ifstream(path).rdbuf())) compare::reject_request("cannot read " + path);
    for (const JsonValue entry : document_.parse(text.str())) {
      SiblingLoad& settings = settings_.emplace_back(SiblingLoad{.connector = std::string(entry["run"].text()),
                                                                 .table = std::string(entry["table"].text()),
                                                                 .load = LoadSettings::parse(entry["setting"].text())});
      if (entry["schema"].exists()) settings.schema = entry["schema"].text();
      entries_.push_back(entry);
      loads_.push_back(own.sibling(settings));
    }
  }

  void order(JsonWriter& json) {
    std::vector<TableRelations> tables;
    tables.reserve(loads_.size());
    for (std::size_t i = 0; i < loads_.size(); ++i) tables.push_back(loads_[i]->relations(entries_[i]["is_named"].as_bool() == true));
    const std::vector<std::vector<std::size_t>> parents = parent_positions(tables);
    json.key("tables").begin_array();
    for (const std::size_t position : flattened(flattened(table_families(parents)))) {
      json.begin_object().key("position").number(position).key("parents").begin_array();
      for (const std::size_t parent : parents[position]) json.number(parent);
      json.end_array().end_object();
    }
    json.end_array();
  }

  void status(JsonWriter& json) {
    json.key("states").begin_array();
    for (const auto& load : loads_) json.string(load_state_name(load->status("")));
    json.end_array();
  }

  void publish(JsonWriter& json) {
    LoadGroup group;
    for (std::size_t i = 0; i < loads_.size(); ++i) group.add(*loads_[i], staged_rows_in(entries_[i]));
    try {
      own_.publish(group);
    } catch (const FatalError& error) {
      if (error.outcome().code != kLoadRefusedCode) throw;
      // A server may cut a value in its message in the middle of a character.
      json.key("refusal").begin_object().key("text").string(as_valid_utf8(error.what())).key("hint").string(error.outcome().hint);
      for (std::size_t i = 0; i < loads_.size(); ++i) {
        if (loads_[i].get() == group.culprit()) json.key("position").number(i);
      }
      json.key("is_too_large").boolean(group.is_too_large()).end_object();
    }
  }

  void forget() {
    for (const auto& load : loads_) load->forget();
  }

 private:
  LoadSteps& own_;
  JsonDocument document_;
  std::vector<JsonValue> entries_;
  std::deque<SiblingLoad> settings_;
  std::vector<std::unique_ptr<LoadSteps>> loads_;
};

}  // namespace

std::optional<std::string> act_on_load(LoadSteps& steps, const LoadSettings& load, std::string_view arguments) {
  JsonDocument document;
  const JsonValue request = document.parse(arguments);
  const std::string step = compare::text_argument(request["step"], "step");
  if (step == "describe") return loaded_table_json(steps.describe(request["is_named"].as_bool().value_or(false)));
  std::string response;
  JsonWriter json(response);
  json.begin_object();
  if (step == "begin") {
    json.key("direct").boolean(!steps.begin(request["has_siblings"].as_bool().value_or(false)));
  } else if (step == "inspect_untyped") {
    std::vector<std::string> columns;
    for (const JsonValue name : request["columns"]) columns.emplace_back(name.text());
    const UntypedColumns found = steps.inspect_untyped(compare::text_argument(request["table"], "table"), columns);
    json.key("may_alter").boolean(found.may_alter).key("kept").strings(found.kept);
  } else if (step == "status") {
    json.key("state").string(load_state_name(steps.status(request["token"].text())));
  } else if (step == "publish") {
    LoadGroup group;
    group.add(steps, staged_rows_in(request));
    steps.publish(group);
  } else if (step == "forget") {
    steps.forget();
  } else if (step == "order_all") {
    ListedLoads(steps, load).order(json);
  } else if (step == "status_all") {
    ListedLoads(steps, load).status(json);
  } else if (step == "publish_all") {
    ListedLoads(steps, load).publish(json);
  } else if (step == "forget_all") {
    ListedLoads(steps, load).forget();
  } else {
    return std::nullopt;
  }
  json.end_object();
  return response;
}

std::string matching_table_name(const std::vector<std::string>& names, const std::string& wanted, bool is_named) {
  for (const bool folds_separators : {false, !is_named}) {
    const auto fold = [&](const std::string& name) { return folded_table_name(name, folds_separators); };
    if (std::ranges::count(names, fold(wanted), fold) != 1) continue;
    const std::string& found = *std::ranges::find(names, fold(wanted), fold);
    return found.starts_with("sluice_") ? wanted : found;
  }
  return wanted;
}

void check_loaded_rows(std::uint64_t found, std::uint64_t expected) {
  if (found != expected) refuse_load(fmt::format("the database has {} of the load's {} rows", found, expected), "Run the command again.");
}

void refuse_filled_table(std::string_view name) {
  refuse_load(fmt::format("table {} already has rows", name), "Pass --replace, --append or --upsert.");
}

void refuse_load(std::string text, std::string hint) {
  throw FatalError(kLoadRefusedCode, std::move(text), {.hint = std::move(hint)});
}

}  // namespace sluice::sql
