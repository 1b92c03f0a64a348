// SPDX-License-Identifier: Apache-2.0
#include "plain_calls.hpp"

#include <sluice/change/closest_type.hpp>
#include <sluice/mirror/column_plan.hpp>
#include <sluice/values/inference.hpp>
#include <sluice/values/misfit_report.hpp>
#include <sluice/values/widening.hpp>

#include "block_calls.hpp"
#include "column_decoder.hpp"
#include "remote_host.hpp"

namespace sluice::mirror {
namespace {

void append_listed(const Members& item, std::string& items) {
  items.append(items.empty() ? "" : ",").append(item.object());
}

void decode_plain_row(JsonValue row, std::size_t number, ColumnDecoder& decoder, std::string& lines, std::string& misfits) {
  for (const JsonValue field : row) {
    const ColumnDecoder::Column* const column = decoder.find(field.key());
    if (column == nullptr || (field.is_null() && column->storage.has_null)) continue;
    if (lines.back() != '{') lines += ',';
    append_json_string(field.key(), lines);
    const values::Fit fit = decoder.append(*column, {.name = field.key(), .value = field}, lines += ':');
    if (fit == values::Fit::kExact) continue;
    std::string original;
    values::append_original(field, original);
    Members misfit;
    misfit.number("row", number).text("column", field.key()).flag("is_rounded", fit <= values::Fit::kRounded).text("original", original);
    misfit.flag("is_respelled", fit == values::Fit::kRespelled);
    append_listed(misfit, misfits);
  }
}

TableSchema closest_columns(JsonValue message) {
  TableSchema table;
  for (const JsonValue name : message["names"])
    table.columns.push_back({.name = std::string(name.text()), .type = {.kind = TypeKind::kOther}});
  for (const JsonValue name : message["key"]) {
    for (TableColumn& column : table.columns) column.key = column.key || column.name == name.text();
  }
  cdc::use_closest_types(message["header"].text(), table);
  return table;
}

std::string list_closest_types(JsonValue message) {
  std::string list = "[";
  for (const TableColumn& column : closest_columns(message).columns)
    append_json_string(format_type(column.type), list += list.size() > 1 ? "," : "");
  return list + ']';
}

// `data` is a JSON array of the values.
std::string list_inferred_types(JsonValue message, std::string_view data) {
  const auto kind = [&](std::string_view name) { return parse_type(message[name].text()).kind; };
  const values::Inference rule{
      .finds_times = message["finds_times"].as_bool().value_or(false), .fraction = kind("fraction"), .nested = kind("nested")};
  JsonDocument document;
  std::string list = "[";
  for (const JsonValue value : document.parse(data))
    append_json_string(format_type(values::infer_type(value, rule)), list += list.size() > 1 ? "," : "");
  return list + ']';
}

// `data` has the columns and then each row, with these sizes. The message "rows" returns a line for each, which is empty for invalid JSON.
std::string decode_plain_rows(Channel& channel, JsonValue message, std::string_view data) {
  JsonDocument document;
  const auto parse_next = [&](JsonValue size) {
    const std::string_view text = data.substr(0, unsigned_value(size));
    data.remove_prefix(text.size());
    return document.parse(text);
  };
  ColumnDecoder decoder(parse_next(message["columns_size"]));
  decoder.read_notations(closest_columns(message));
  if (message["count"].exists()) return send_block_columns(channel, message, data, &decoder);  // the rest of `data` is a block
  std::string lines;
  std::string misfits;
  std::size_t number = 0;
  for (const JsonValue size : message["sizes"]) {
    try {
      const JsonValue row = parse_next(size);
      decode_plain_row(row, number, decoder, lines += '{', misfits);
      lines += "}\n";
    } catch (const RecordError&) {
      lines += '\n';
    }
    ++number;
  }
  channel.call("rows", {}, lines);
  return '[' + misfits + ']';
}

std::vector<PlanColumn> decode_plan_columns(JsonValue types) {
  std::vector<PlanColumn> columns;
  for (const JsonValue type : types) columns.push_back({.name = std::string(type.key()), .type = decode_remote_type(type)});
  return columns;
}

std::string plan_plain_columns(Channel& channel, JsonValue message) {
  const std::vector<PlanColumn> wanted = decode_plan_columns(message["wanted"]);
  const FoundTable found{.columns = decode_plan_columns(message["found"])};
  const bool may_alter = message["may_alter"].as_bool().value_or(false);
  const auto widen = [&](const PlanColumn& old, const PlanColumn& next) {
    const std::optional<Type> common = values::common_type(old.type, next.type);
    return decode_remote_type(channel.call("widen", Members().text("name", old.name).text("common", common ? format_type(*common) : "")));
  };
  std::string steps;
  for (const ColumnStep& step : plan({}, wanted, found, {.may_add = may_alter, .may_retype = may_alter, .widen = widen}).steps) {
    append_listed(Members().text("name", step.name).flag("adds", step.found == nullptr).flag("is_refused", step.is_refused), steps);
  }
  return '[' + steps + ']';
}

std::string report_plain_misfit(sluice_mirror_callback callback, JsonValue message) {
  RemoteHost host(callback, "");  // NOLINT(misc-const-correctness): the context changes it
  const Context context(host.abi());
  const values::Fit fit = message["is_rounded"].as_bool().value_or(false) ? values::Fit::kRounded : values::Fit::kReplaced;
  values::MisfitReport(context).add(message["table"].text(), message["column"].text(), fit);
  return "null";
}

}  // namespace

std::optional<std::string> serve_plain_call(sluice_mirror_callback callback, JsonValue message, std::string_view data) {
  const std::string_view call = message["call"].text();
  Channel channel(callback);
  if (call == "decode") return decode_plain_rows(channel, message, data);
  if (call == "closest_types") return list_closest_types(message);
  if (call == "infer") return list_inferred_types(message, data);
  if (call == "plan") return plan_plain_columns(channel, message);
  if (call == "misfit") return report_plain_misfit(callback, message);
  if (call == "describe_block") return describe_block(channel, message, data);
  if (call == "block_texts") return send_block_columns(channel, message, data, nullptr);
  std::string name;
  if (call == "original_column") append_json_string(values::original_column(message["column"].text()), name);
  if (call == "plain_name") append_json_string(plain_name(message["schema"].text(), message["table"].text()), name);
  return name.empty() ? std::nullopt : std::optional(name);
}

}  // namespace sluice::mirror
