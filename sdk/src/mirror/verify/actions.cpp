// SPDX-License-Identifier: Apache-2.0
#include <sluice/compare/actions.hpp>

#include <strings.h>

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/compare/batch.hpp>
#include "reads.hpp"

namespace sluice::compare {
namespace {

std::string json_text(std::string_view text) {
  std::string out;
  append_json_string(text, out);
  return out;
}

std::string json_number(std::optional<std::int64_t> number) {
  return number ? std::to_string(*number) : "null";
}

std::string description(const Table& table, const std::vector<Column>& columns, const std::optional<KeyIndex>& index,
                        std::string_view more_members) {
  std::string list;
  for (const Column& column : columns) {
    append_json_item(list, fmt::format(R"({{"name":{},"form":"{}","type":{},"key":{}{}}})", json_text(column.name), form_name(column.form),
                                       json_text(column.type), index && column.key, column.replaces_nul ? R"(,"replaces_nul":true)" : ""));
  }
  const std::string order = index && !index->order.empty() ? fmt::format("{}: {}", fmt::join(index->columns, ", "), index->order) : "";
  return fmt::format(R"({{"name":{},"rows":{},"order":{},"columns":[{}]{}}})", json_text(table.name()), table.estimated_rows(),
                     json_text(order), list, more_members);
}

std::string describe_source(Table& table, JsonValue arguments) {
  const std::vector<std::string> key = texts_argument(arguments["key"], "key");
  std::vector<Column> columns = table.columns();
  for (Column& column : columns) column.key = std::ranges::find(key, column.name) != key.end();
  const bool has_key = !key.empty() && key_names(columns).size() == key.size();
  return description(table, columns, has_key ? table.find_index(key) : std::nullopt,
                     R"(,"unlogged_hint":)" + json_text(table.unlogged_hint()));
}

// `mismatch`: the definitions differ, as opposed to values that cannot be compared.
void append_skipped(const std::string& name, const std::string& problem, bool mismatch, std::string& list) {
  append_json_item(list, fmt::format(R"({{"name":{},"problem":{},"mismatch":{}}})", json_text(name), json_text(problem), mismatch));
}

// A reader of the target may use a column that differs only by case from the one that the sink writes.
void append_stale_twins(const Table& table, const std::vector<Column>& sources, std::string& list) {
  const std::vector<Column> own = table.columns();
  for (const Column& column : own) {
    if (std::ranges::count(sources, column.name, &Column::name) > 0) continue;
    const auto twin = std::ranges::find_if(sources, [&](const Column& source) {
      return strcasecmp(source.name.c_str(), column.name.c_str()) == 0 && std::ranges::count(own, source.name, &Column::name) > 0;
    });
    if (twin == sources.end()) continue;
    append_skipped(column.name, fmt::format("it is stale, because the sink writes column {} of table {} instead", twin->name, table.name()),
                   /*mismatch=*/true, list);
  }
}

// Chooses the form of each source column. The key is dropped unless both sides can find rows by it.
std::string describe_target(Table& table, JsonValue arguments, bool shared) {
  std::vector<Column> columns;
  std::string problems;
  bool has_key = true;
  const std::vector<Column> sources = columns_argument(arguments["columns"]);
  std::set<std::string> not_sent;
  for (const JsonValue column : arguments["columns"]) {
    if (!column["captured"].as_bool().value_or(true)) not_sent.emplace(column["name"].text());
  }
  for (const Column& source : sources) {
    const bool is_sent = !not_sent.contains(source.name);
    const std::optional<Column> target = is_sent || !table.accepts_any_column() ? table.column_for(source) : std::nullopt;
    const CommonForm common = target ? common_form(source, *target) : CommonForm{};
    if (source.key && (common.form == Form::kNone || !common.finds_rows)) has_key = false;
    if (common.form != Form::kNone) {
      columns.push_back({.name = source.name,
                         .form = common.form,
                         .type = target->type,
                         .key = source.key,
                         .replaces_nul = target->replaces_nul && !source.key});
      continue;
    }
    const std::string problem =
        target ? fmt::format("{} at the source cannot be compared with {} at the target", source.type, target->type)
               : fmt::format("table {} has no such column{}", table.name(), is_sent ? "" : ", and the source's log does not carry it");
    append_skipped(source.name, problem, /*mismatch=*/!target, problems);
  }
  append_stale_twins(table, sources, problems);
  const std::vector<std::string> key = key_names(columns);
  return description(table, columns, has_key && !key.empty() ? table.find_index(key) : std::nullopt,
                     fmt::format(R"(,"skipped_columns":[{}],"shared":{})", problems, shared));
}

std::string list_sequences(Table& table) {
  std::string list;
  for (const Sequence& s : table.sequences()) {
    append_json_item(list, fmt::format(R"({{"column":{},"name":{},"last_value":{},"is_called":{},"ascending":{}}})", json_text(s.column),
                                       json_text(s.name), s.last_value, s.is_called, s.ascending));
  }
  return fmt::format(R"({{"sequences":[{}]}})", list);
}

std::string set_sequences(Table& table, JsonValue arguments) {
  constexpr auto kResults = std::to_array<std::string_view>({"set", "kept", "failed"});
  if (arguments["sequences"].kind() != JsonKind::kArray) reject_request("`sequences` needs an array");
  std::vector<Sequence> sequences;
  for (const JsonValue item : arguments["sequences"]) {
    sequences.push_back({.column = text_argument(item["column"], "column"),
                         .last_value = integer_argument<std::int64_t>(item["last_value"].text(), "last_value"),
                         .is_called = item["is_called"].as_bool().value_or(true),
                         .ascending = item["ascending"].as_bool().value_or(true)});
  }
  std::string list;
  for (const Sequence& sequence : sequences) {
    const SequenceChange change = table.advance(sequence);
    append_json_item(
        list, fmt::format(R"({{"column":{},"name":{},"result":"{}","before":{},"after":{},"problem":{}}})", json_text(sequence.column),
                          json_text(change.name), kResults.at(static_cast<std::size_t>(change.result)), json_number(change.before),
                          json_number(change.after), json_text(change.problem)));
  }
  return fmt::format(R"({{"sequences":[{}]}})", list);
}

std::unique_ptr<Table> open_requested(const OpenTable& open, JsonValue arguments) {
  return open(text_argument(arguments["schema"], "schema"), text_argument(arguments["name"], "name"));
}

}  // namespace

std::string act_on_source(const Context& context, const ActionRequest& request, const OpenTable& open) {
  if (is_batch(request))
    return respond_to_batch(context, request, [&](const ActionRequest& one) { return act_on_source(context, one, open); });
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  const auto table = open_requested(open, arguments);
  if (request.name == kDescribe.name) return describe_source(*table, arguments);
  if (request.name == kSequences.name) return list_sequences(*table);
  return request.name == kScan.name ? scan_page(*table, context, arguments) : find_keys(*table, context, arguments);
}

std::string act_on_target(const Context& context, const ActionRequest& request, const OpenTable& open, bool shared) {
  if (is_batch(request))
    return respond_to_batch(context, request, [&](const ActionRequest& one) { return act_on_target(context, one, open, shared); });
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  const auto table = open_requested(open, arguments);
  if (request.name == kDescribe.name) return describe_target(*table, arguments, shared);
  if (request.name == kSetSequences.name) return set_sequences(*table, arguments);
  return request.name == kScan.name ? scan_page(*table, context, arguments) : find_keys(*table, context, arguments);
}

}  // namespace sluice::compare
