// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/notices.hpp"

#include <fmt/format.h>
#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/cdc/table_info.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::cdc {
namespace {

// The state has a size limit. Further tables share a notice without a name.
constexpr std::size_t kNoticesMax = 100;

// The hint lacks the acknowledgement.
Condition describe_notice(Notices::Kind kind, const std::string& subject, std::int64_t found_us) {
  const std::string table = subject.empty() ? "a further table" : "table " + subject;
  if (kind == Notices::Kind::kDroppedTable) {
    return {.code = "debezium.dropped_table",
            .subject = subject,
            .text = fmt::format("consumers keep the rows of {}, which was dropped or renamed, or is no longer captured", table),
            .hint = "Delete or keep its rows at the consumers."};
  }
  if (kind == Notices::Kind::kSkippedChanges || kind == Notices::Kind::kSkippedMysqlChanges) {
    return {.code = kind == Notices::Kind::kSkippedChanges ? "postgres.skipped_changes" : "mysql.skipped_changes",
            .subject = subject,
            .text = fmt::format("{} has no key, and a row that was removed before its snapshot ended may have no events", table),
            .hint = "A mirror needs no repair. If consumers need every change, as from an outbox, give the table a primary key."};
  }
  if (kind == Notices::Kind::kUnlogged) {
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

std::int64_t acknowledged_us(const CaptureSettings& settings) {
  return rfc3339_to_us(settings.acknowledge_gaps_before).value_or(0);
}

bool Notices::has(const CaptureSettings& settings, Kind kind, const std::string& table) const {
  const auto found = found_us_.find({kind, table});
  return found != found_us_.end() && found->second >= acknowledged_us(settings);
}

void Notices::add(const CaptureSettings& settings, Kind kind, const std::string& table, std::int64_t now_us) {
  std::erase_if(found_us_, [before = acknowledged_us(settings)](const auto& entry) { return entry.second < before; });
  found_us_[{kind, found_us_.size() < kNoticesMax ? table : ""}] = now_us;
}

void Notices::show(const CaptureSettings& settings, StatusBoard::Conditions& conditions) const {
  for (const auto& [key, found_us] : found_us_) {
    if (found_us < acknowledged_us(settings) || (key.first == Kind::kDroppedTable && !settings.truncate_events)) continue;
    Condition condition = describe_notice(key.first, key.second, found_us);
    condition.hint += fmt::format(R"( Then set `acknowledge_gaps_before = "{}"`.)", us_to_rfc3339(found_us + 1));
    conditions[{condition.code, condition.subject}] = condition;
  }
}

std::string Notices::encode() const {
  std::string items;
  for (const auto& [key, found_us] : found_us_) {
    sql::append_item(
        items, fmt::format(R"({{"kind":{},"table":{},"found_us":{}}})", static_cast<int>(key.first), json_quote(key.second), found_us),
        ",");
  }
  return items.empty() ? "" : fmt::format(R"(,"notices":[{}])", items);
}

Notices Notices::decode(JsonValue state) {
  Notices notices;
  for (const JsonValue item : state["notices"]) {
    const auto kind = static_cast<Kind>(item["kind"].as_int64().value_or(0));
    notices.found_us_[{kind, std::string(item["table"].text())}] = item["found_us"].as_int64().value_or(0);
  }
  return notices;
}

}  // namespace sluice::cdc
