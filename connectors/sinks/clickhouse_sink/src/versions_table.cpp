// SPDX-License-Identifier: Apache-2.0
#include "versions_table.hpp"

#include <fmt/format.h>

#include <cctype>

#include <sluice/change/fingerprint.hpp>

namespace sluice::clickhouse_sink {
namespace {

// The server makes a file name of a table's name, its database and a UUID, with three bytes for each special one.
constexpr std::size_t kPrefixedFileBytesMax = 130;

bool has_row_view(Server& server, const Settings& settings, const std::string& name) {
  const JsonValue rows = server.select(
      fmt::format("SELECT name FROM system.tables WHERE database = {} AND name = {} AND engine = 'View' AND startsWith(comment, {})",
                  quote_literal(settings.database), quote_literal(name), quote_literal(view_comment_prefix(versions_table(name)))));
  return rows.begin() != rows.end();
}

}  // namespace

std::string versions_table(std::string_view name) {
  std::size_t file_bytes = 0;
  for (const char c : name) file_bytes += c == '_' || (c > 0 && std::isalnum(static_cast<unsigned char>(c)) != 0) ? 1U : 3U;
  if (file_bytes <= kPrefixedFileBytesMax) return fmt::format("{}{}", kVersionsPrefix, name);
  return fmt::format("{}{:x}", kVersionsPrefix, cdc::Fingerprint().add(name).value());
}

std::string view_comment_prefix(std::string_view storing_table) {
  return fmt::format("Created by Sluice for {}, revision ", quote_identifier(storing_table));
}

std::optional<std::string> find_storing_table(Server& server, const Settings& settings, const std::string& name) {
  std::string versions = versions_table(name);
  std::string engine;
  for (const JsonValue row : server.select(fmt::format("SELECT name, engine FROM system.tables WHERE database = {} AND name IN ({}, {})",
                                                       quote_literal(settings.database), quote_literal(name), quote_literal(versions)))) {
    if (row["name"].text() == versions) return versions;
    engine = row["engine"].text();
  }
  if (engine.empty() || (engine == "View" && has_row_view(server, settings, name))) return std::nullopt;
  return name;
}

std::string free_storing_name(Server& server, const Settings& settings, const std::string& name, bool with_view) {
  if (with_view) return versions_table(name);
  if (has_row_view(server, settings, name)) server.change_table("DROP VIEW IF EXISTS " + server.qualify(name));
  return name;
}

}  // namespace sluice::clickhouse_sink
