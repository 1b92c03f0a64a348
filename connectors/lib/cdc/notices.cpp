// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/notices.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <sluice/time/rfc3339.hpp>

namespace sluice::cdc {
namespace {

// The state has a size limit. Further tables share a condition without a subject.
constexpr std::size_t kDroppedTablesMax = 100;

Condition describe_notice(Notice kind, const std::string& subject, std::int64_t found_us = 0) {
  const std::string table = subject.empty() ? "a further table" : "table " + subject;
  if (kind == Notice::kDroppedTable) {
    return {.code = "debezium.dropped_table",
            .subject = subject,
            .text = fmt::format("consumers keep the rows of {}, which was dropped or renamed, or is no longer captured", table),
            .hint = "Delete or keep its rows at the consumers."};
  }
  if (kind == Notice::kSkippedChanges || kind == Notice::kSkippedMysqlChanges) {
    return {.code = kind == Notice::kSkippedChanges ? "postgres.skipped_changes" : "mysql.skipped_changes",
            .subject = subject,
            .text = fmt::format("{} has no key, and a row that was removed before its snapshot ended may have no events", table),
            .hint = "A mirror needs no repair. If consumers need every change, as from an outbox, give the table a primary key."};
  }
  if (kind == Notice::kUnlogged) {
    return {.code = "mysql.unlogged",
            .text = fmt::format("a session set sql_log_bin at {}, so it may have written rows without events", us_to_rfc3339(found_us)),
            .hint = "Run `sluice mirror verify --repair`, or request a snapshot."};
  }
  return {.code = "debezium.failover",
          .text = "the server failed over while the connector was not caught up, so consumers may have changes that the new server lacks",
          .hint =
              "Nothing is wrong if the new server has every commit of the old one. Otherwise "
              R"(set `debezium.skipped_operations = "none"` and run `sluice connector snapshot` for every table.)"};
}

}  // namespace

void raise_notice(const Context& context, Notice notice, const std::string& table, std::int64_t found_us) {
  context.raise_condition(describe_notice(notice, table, found_us), {.found_us = found_us});
}

void raise_notice_once(const Context& context, Notice notice, const std::string& table) {
  const Condition condition = describe_notice(notice, table);
  if (!context.lasting_condition(condition.code, condition.subject).is_open()) context.raise_condition(condition);
}

void resolve_notice(const Context& context, Notice notice, const std::string& table) {
  context.resolve_condition(describe_notice(notice, table).code, table);
}

void DroppedTables::report(const Context& context, const CaptureSettings& settings, const std::string& table, std::int64_t found_us) {
  if (!settings.truncate_events) return;
  if (subjects_.size() >= kDroppedTablesMax) {
    const std::string code = describe_notice(Notice::kDroppedTable, table).code;
    std::erase_if(subjects_, [&](const std::string& subject) { return !context.lasting_condition(code, subject).is_open(); });
  }
  const std::string subject = subjects_.size() < kDroppedTablesMax || subjects_.contains(table) ? table : "";
  subjects_.insert(subject);
  raise_notice(context, Notice::kDroppedTable, subject, found_us);
}

void DroppedTables::write_member(JsonWriter& json) const {
  if (!subjects_.empty()) json.key("dropped").strings(subjects_);
}

DroppedTables DroppedTables::restore(const Context& context, const CaptureSettings& settings, std::string_view state) {
  JsonDocument document;
  const JsonValue root = document.parse(state);
  DroppedTables dropped;
  for (const JsonValue item : root["dropped"]) {
    if (settings.truncate_events) {
      dropped.subjects_.emplace(item.text());
    } else {
      resolve_notice(context, Notice::kDroppedTable, std::string(item.text()));
    }
  }
  for (const JsonValue item : root["notices"]) {
    const auto notice = static_cast<Notice>(item["kind"].as_int64().value_or(0));
    const std::string table(item["table"].text());
    const std::int64_t found_us = std::max<std::int64_t>(1, item["found_us"].as_int64().value_or(0));
    if (notice == Notice::kDroppedTable) {
      dropped.report(context, settings, table, found_us);
    } else {
      raise_notice(context, notice, table, found_us);
    }
  }
  return dropped;
}

}  // namespace sluice::cdc
