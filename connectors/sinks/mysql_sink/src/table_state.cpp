// SPDX-License-Identifier: Apache-2.0
#include "table_state.hpp"

#include <sstream>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "connectors/lib/mysql/read_ahead.hpp"

namespace sluice::mysql_sink {
namespace {

constexpr std::string_view kNoteStart = "[sluice ";

}  // namespace

std::string definition_checksum(std::string create) {
  create.erase(0, create.find('\n'));
  if (const std::size_t counter = create.find(" AUTO_INCREMENT=", create.find("\n)")); counter != std::string::npos) {
    create.erase(counter, create.find(' ', counter + 1) - counter);
  }
  return fmt::format("{:x}", cdc::Fingerprint().add(create).value());
}

std::string DdlNote::encode() const {
  return fmt::format("{}{} {} {:d}]", kNoteStart, from, to, lost);
}

bool DdlNote::is_on(const Table& table) {
  return table.create_statement().find(kNoteStart) != std::string::npos;
}

mysql::Statements TableState::queries(const Connection& sql, std::string_view table) {
  return {"SELECT create_time, table_comment FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = " +
              sql.literal(table),
          "SHOW CREATE TABLE " + quote_name(table)};
}

std::optional<TableState> TableState::read(Connection& sql, std::string_view table) {
  const mysql::Statements asked = queries(sql, table);
  const mysql::ReadAhead ahead(sql, asked);
  const auto rows = sql.query(asked[0]);
  if (rows.empty()) return std::nullopt;
  TableState state{
      .created_at = rows[0].at(0), .definition = definition_checksum(sql.query(asked[1]).at(0).at(1)), .comment = rows[0].at(1)};
  if (const std::size_t start = state.comment.rfind(kNoteStart); start != std::string::npos) {
    std::istringstream(state.comment.substr(start + kNoteStart.size())) >> state.note.from >> state.note.to >> state.note.lost;
    state.comment.erase(start);
  }
  return state;
}

// A table that still has the sink's note and has another definition was altered, for example to add an index.
bool TableState::may_be_new_since(std::string_view earlier) const {
  return !earlier.ends_with('/' + created_at) && (note.from.empty() || earlier.starts_with(definition + '/'));
}

}  // namespace sluice::mysql_sink
