// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/debezium/signals.hpp"

#include <strings.h>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>

#include "connectors/lib/cdc/json_text.hpp"
#include "connectors/lib/debezium/name_filter.hpp"

namespace sluice::debezium {
namespace {

constexpr const char* kSignalCode = "debezium.signal";
constexpr std::size_t kSignalCollectionsMax = 1000;

// Throws RecordError or ConfigError with the reason.
std::vector<std::size_t> tables_of_snapshot_signal(const std::string& text, const std::vector<TableId>& captured) {
  JsonDocument document;
  const JsonValue data = document.parse(text);
  const std::string type(data["type"].text());
  if (!type.empty() && strcasecmp(type.c_str(), "incremental") != 0 && strcasecmp(type.c_str(), "blocking") != 0)
    throw RecordError(kSignalCode, "the snapshot's type must be incremental or blocking");
  const JsonValue conditions = data["additional-conditions"];
  if (conditions.begin() != conditions.end() || !conditions.text().empty() || !data["additional-condition"].text().empty())
    throw RecordError(kSignalCode, "additional conditions are not supported");
  std::vector<std::string> expressions;
  for (const JsonValue entry : data["data-collections"]) {
    if (expressions.size() == kSignalCollectionsMax) throw RecordError(kSignalCode, "it has too many data-collections");
    // Debezium's manual quotes the parts of a name that has dots or capitals.
    std::erase(expressions.emplace_back(entry.text()), '"');
  }
  const RegexList wanted(expressions, "/data-collections");
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < captured.size(); ++i) {
    if (wanted.matches(captured[i].schema + '.' + captured[i].name)) found.push_back(i);
  }
  if (found.empty()) throw RecordError(kSignalCode, "its data-collections match no captured table");
  return found;
}

Signal signal_of_record(std::string_view value) {
  JsonDocument document;
  try {
    const JsonValue root = document.parse(value);
    Signal signal{.id = std::string(root["id"].text()), .type = std::string(root["type"].text())};
    root["data"].append_json(signal.data);
    return signal;
  } catch (const RecordError&) {
    return {};
  }
}

}  // namespace

std::optional<Signal> Signal::of_insert(const cdc::DebeziumSettings& settings, std::string_view schema, std::string_view table,
                                        const cdc::Tuple& row) {
  const std::string_view name = settings.signal_table;
  if (name.size() != schema.size() + 1 + table.size() || name != fmt::format("{}.{}", schema, table)) return std::nullopt;
  if (row.size() < 3) return Signal();
  return Signal{.id = std::string(row[0].text), .type = std::string(row[1].text), .data = std::string(row[2].text)};
}

std::vector<std::size_t> Signal::select(const std::vector<TableId>& captured, const Context& context) const {
  // A Debezium connector on the same table writes the window marks.
  if (type.starts_with("snapshot-window-")) return {};
  if (type == "log") {
    context.log(LogLevel::kInfo, fmt::format("signal {:.80}: {:.1000}", id, data));
    return {};
  }
  std::string reason = type.empty() ? "it needs an id, a type and data" : fmt::format("its type {:.80} is not supported", type);
  try {
    if (type == "execute-snapshot") return tables_of_snapshot_signal(data, captured);
  } catch (const RecordError& error) {
    reason = error.what();
  } catch (const ConfigError& error) {
    reason = error.what();
  }
  context.raise_condition(
      {.code = kSignalCode,
       .text = fmt::format("the signal \"{:.80}\" was skipped: {:.300}", id, reason),
       .hint = fmt::format("Send an execute-snapshot signal for whole tables. Then run `sluice connector acknowledge {} {}`.",
                           context.connector_key(), kSignalCode)});
  return {};
}

TopicSignals TopicSignals::parse(const cdc::CaptureSettings& settings, std::string_view arguments) {
  if (settings.debezium.signal_topic.empty()) return {};
  JsonDocument document;
  const JsonValue root = document.parse(arguments);
  TopicSignals parsed{.cursor = std::string(root["cursor"].text())};
  for (const JsonValue record : root["records"]) {
    if (record["key"].text() == settings.topic_prefix) parsed.signals.push_back(signal_of_record(record["value"].text()));
  }
  return parsed;
}

std::string TopicSignals::response(const cdc::CaptureSettings& settings, std::string_view cursor) {
  return cdc::json_text([&](JsonWriter& json) {
    json.begin_object().key("topic").string(settings.debezium.signal_topic).key("cursor").string(cursor).end_object();
  });
}

}  // namespace sluice::debezium
