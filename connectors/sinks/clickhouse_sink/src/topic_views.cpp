// SPDX-License-Identifier: Apache-2.0
#include "topic_views.hpp"

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

namespace sluice::clickhouse_sink {
namespace {

std::string view_comment_prefix(const std::string& table) {
  return fmt::format("Created by Sluice for {}, revision ", quote_identifier(table));
}

}  // namespace

std::string TopicViews::choose_name(std::string table, std::string_view topic) {
  if (!uses_plain_names_ || topic == table) return table;
  auto found = is_table_.find(topic);
  if (found == is_table_.end()) {
    const JsonValue rows =
        server_.select(fmt::format("SELECT name FROM system.tables WHERE database = {} AND name = {} AND engine != 'View'",
                                   quote_literal(settings_.database), quote_literal(topic)));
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

std::map<std::string, std::string> TopicViews::list(const std::string& table) {
  const std::string prefix = view_comment_prefix(table);
  std::map<std::string, std::string> comments;
  std::string condition = fmt::format("startsWith(comment, {})", quote_literal(prefix));
  for (const std::string& topic : views_[table].topics) {
    if (topic == table) continue;
    comments[topic];
    condition += " OR name = " + quote_literal(topic);
  }
  for (const JsonValue row : server_.select(fmt::format("SELECT name, engine, comment FROM system.tables WHERE database = {} AND ({})",
                                                        quote_literal(settings_.database), condition))) {
    const std::string name(row["name"].text());
    comments[name] = row["comment"].text();
    if (row["engine"].text() != "View" || !comments[name].starts_with(prefix)) comments.erase(name);
  }
  return comments;
}

// The rows do not depend on the view, so a missing privilege must not hold them.
void TopicViews::change(const std::string& view, const std::string& statement) {
  try {
    server_.change_table(statement);
  } catch (const TransientError& error) {
    context_.set_condition({.code = "clickhouse.view",
                            .subject = view,
                            .severity = Severity::kInfo,
                            .text = fmt::format("cannot maintain the view {}: {}", view, error.what()),
                            .hint = "if queries use that name, grant CREATE VIEW and DROP VIEW, and restart the connector"});
  }
}

void TopicViews::update(const Table& table) {
  if (!has_views()) return;
  cdc::Fingerprint revision;
  for (const auto& [name, column] : table.columns) revision.add(name).add(column.type);
  const std::string comment = fmt::format("{}{:x}", view_comment_prefix(table.name), revision.value());
  if (views_[table.name].comment == comment) return;
  for (const auto& [view, found] : list(table.name)) {
    if (found == comment) continue;
    // The server ignores FINAL after a view's name. Unlike the keyword, the setting suits every engine.
    change(view, fmt::format("CREATE {} {} AS (SELECT * FROM {} SETTINGS final = 1) COMMENT {}",
                             found.empty() ? "VIEW IF NOT EXISTS" : "OR REPLACE VIEW", server_.qualify(view), server_.qualify(table.name),
                             quote_literal(comment)));
  }
  views_[table.name].comment = comment;
}

void TopicViews::drop(const std::string& table) {
  if (!has_views()) return;
  for (const auto& entry : list(table)) change(entry.first, "DROP VIEW IF EXISTS " + server_.qualify(entry.first));
  views_[table].comment.clear();
}

}  // namespace sluice::clickhouse_sink
