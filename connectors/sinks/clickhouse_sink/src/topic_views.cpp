// SPDX-License-Identifier: Apache-2.0
#include "topic_views.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/change/fingerprint.hpp>

#include "reserved_columns.hpp"
#include "versions_table.hpp"

namespace sluice::clickhouse_sink {
namespace {

constexpr const char* kViewCode = "clickhouse.view";
constexpr std::chrono::seconds kRowViewCheckInterval{10};

}  // namespace

std::string TopicViews::choose_name(std::string table, std::string_view topic) {
  if (!uses_plain_names_ || topic == table) return table;
  auto found = is_table_.find(topic);
  if (found == is_table_.end()) {
    const JsonValue rows =
        server_.select(fmt::format("SELECT name FROM system.tables WHERE database = {} AND name IN ({}, {}) AND engine != 'View'",
                                   quote_literal(settings_.database), quote_literal(topic), quote_literal(versions_table(topic))));
    found = is_table_.emplace(topic, rows.begin() != rows.end()).first;
  }
  if (found->second) return found->first;
  return table;
}

void TopicViews::add(const std::string& table, std::string_view topic) {
  if (!uses_plain_names_) return;
  Views& views = views_[table];
  if (views.topics.contains(topic)) return;
  views.topics.emplace(topic);
  views.comment.clear();
  // The mirror engine has its own check.
  if (views.topics.size() == 1 || settings_.mode == Mode::kCdc) return;
  context_.set_condition({.code = "clickhouse.table",
                          .subject = table,
                          .text = fmt::format("the table {} receives the rows of several topics: {}", table, fmt::join(views.topics, ", ")),
                          .hint = R"(set table to "{topic}" to separate them, or to the table's name to merge them)"});
}

void TopicViews::report_missing(const Table& table, std::string_view reason, std::string hint) {
  context_.set_condition({.code = kViewCode,
                          .subject = table.shown,
                          .text = fmt::format("{} does not show the rows of {}: {}", table.shown, table.name, reason),
                          .hint = std::move(hint)});
}

std::map<std::string, std::string> TopicViews::list(const Table& table) {
  const std::string prefix = view_comment_prefix(table.name);
  std::map<std::string, std::string> comments;
  std::string condition = fmt::format("startsWith(comment, {})", quote_literal(prefix));
  std::set<std::string, std::less<>> names{table.shown};
  if (has_views()) names.insert(views_[table.shown].topics.begin(), views_[table.shown].topics.end());
  for (const std::string& name : names) {
    if (name == table.name) continue;
    comments[name];
    condition += " OR name = " + quote_literal(name);
  }
  bool is_taken = false;
  for (const JsonValue row : server_.select(fmt::format("SELECT name, engine, comment FROM system.tables WHERE database = {} AND ({})",
                                                        quote_literal(settings_.database), condition))) {
    const std::string name(row["name"].text());
    const bool is_view = row["engine"].text() == "View";
    comments[name] = row["comment"].text();
    if (!is_view || !comments[name].starts_with(prefix)) comments.erase(name);
    is_taken = is_taken || (name == table.shown && !is_view);
  }
  if (is_taken) {
    report_missing(table, "another table has that name", fmt::format("drop it, or drop {} so that the sink writes to it", table.name));
  } else if (table.has_row_view() && comments.contains(table.shown) && !comments[table.shown].empty()) {
    context_.clear_condition(kViewCode, table.shown);
  }
  return comments;
}

// The rows do not depend on the view, so a missing privilege must not hold them.
void TopicViews::change(const Table& table, const std::string& view, const std::string& statement) {
  try {
    server_.change_table(statement);
    context_.clear_condition(kViewCode, view);
  } catch (const TransientError& error) {
    if (view == table.shown) return report_missing(table, error.what(), "grant CREATE VIEW and DROP VIEW");
    context_.set_condition({.code = kViewCode,
                            .subject = view,
                            .severity = Severity::kInfo,
                            .text = fmt::format("cannot maintain the view {}: {}", view, error.what()),
                            .hint = "if queries use that name, grant CREATE VIEW and DROP VIEW, and restart the connector"});
  }
}

// With an asterisk, queries of the other columns still work between a column's removal and the view's update.
std::string TopicViews::current_rows(const Table& table, std::vector<std::string> hidden) const {
  // The server ignores FINAL after a view's name. Unlike the keyword, the setting suits every engine.
  if (!table.has_row_view()) return fmt::format("SELECT * FROM {} SETTINGS final = 1", server_.qualify(table.name));
  std::string aliases;
  for (const auto& entry : table.columns) {
    const std::string_view source = source_name(entry.first);
    if (source == entry.first) continue;
    hidden.push_back(entry.first);
    aliases += fmt::format(", {} AS {}", quote_identifier(entry.first), quote_identifier(source));
  }
  for (std::string& name : hidden) name = quote_identifier(name);
  const std::string except = hidden.empty() ? "" : fmt::format(" EXCEPT ({})", fmt::join(hidden, ", "));
  return fmt::format("SELECT *{}{} FROM {} FINAL", except, aliases, server_.qualify(table.name));
}

void TopicViews::update(const Table& table, std::vector<std::string> hidden) {
  if (!has_views() && !table.has_row_view()) return;
  cdc::Fingerprint revision;
  for (const auto& [name, column] : table.columns) revision.add(name).add(column.type);
  const std::string comment = fmt::format("{}{:x}", view_comment_prefix(table.name), revision.value());
  const auto now = std::chrono::steady_clock::now();
  Views& views = views_[table.shown];
  // Someone may have dropped the view.
  const bool is_due = table.has_row_view() && views.checked_at + kRowViewCheckInterval <= now;
  if (views.comment == comment && !is_due) return;
  views.comment.clear();  // a statement can take effect although its response is lost
  const std::string query = current_rows(table, std::move(hidden));
  for (const auto& [view, found] : list(table)) {
    if (found == comment) continue;
    change(table, view,
           fmt::format("CREATE {} {} AS ({}) COMMENT {}", found.empty() ? "VIEW IF NOT EXISTS" : "OR REPLACE VIEW", server_.qualify(view),
                       query, quote_literal(comment)));
  }
  views.comment = comment;
  views.checked_at = now;
}

// The server stores each definition with qualified names, and quotes only those that need it.
std::string TopicViews::find_dependent(const Table& table) {
  std::string names = quote_literal(table.name);
  for (const auto& entry : list(table)) names += ", " + quote_literal(entry.first);
  for (const JsonValue row : server_.select(fmt::format(
           "SELECT database || '.' || name AS dependent FROM system.tables WHERE engine LIKE '%View' "
           "AND database NOT IN ('system', 'information_schema', 'INFORMATION_SCHEMA') AND NOT startsWith(comment, {}) AND arrayExists("
           "n -> match(replaceAll(create_table_query, '`', '') || ' ', ' ' || regexpQuoteMeta({} || '.' || n) || '[ ),]'), [{}]) LIMIT 1",
           quote_literal(view_comment_prefix(table.name)), quote_literal(settings_.database), names))) {
    return std::string(row["dependent"].text());
  }
  return "";
}

void TopicViews::drop(const Table& table) {
  if (!has_views() && !table.has_row_view()) return;
  for (const auto& entry : list(table)) change(table, entry.first, "DROP VIEW IF EXISTS " + server_.qualify(entry.first));
  views_[table.shown].comment.clear();
}

}  // namespace sluice::clickhouse_sink
