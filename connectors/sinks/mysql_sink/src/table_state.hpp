// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "value.hpp"

namespace sluice::mysql_sink {

// The sink's note at the end of a table's comment. Each CREATE and ALTER sets it, so a repeated transaction can tell that its DDL has run.
struct DdlNote {
  std::string from = {};  // the checksum of the revision that the DDL started from; empty if there is no note
  std::string to = {};    // the checksum of the source's columns
  bool lost = false;      // the DDL left rows without their values

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static bool is_on(const Table& table);
};

// Takes the result of SHOW CREATE TABLE. Leaves out the table's name and its AUTO_INCREMENT counter.
[[nodiscard]] std::string definition_checksum(std::string create);

// What is cheap enough to read about a table in every transaction. The server has no lasting identifier for a table.
struct TableState {
  std::string created_at = {};  // most ALTERs change it too
  std::string definition = {};  // a checksum
  std::string comment = {};     // without the note
  DdlNote note = {};

  // Nothing if the table does not exist. Takes no lasting lock.
  [[nodiscard]] static std::optional<TableState> read(Connection& sql, std::string_view table);
  // What read asks the server, for a ReadAhead.
  [[nodiscard]] static mysql::Statements queries(const Connection& sql, std::string_view table);
  [[nodiscard]] std::string revision() const { return definition + '/' + created_at; }
  // Whether the table may have been dropped and created again since an earlier revision.
  [[nodiscard]] bool may_be_new_since(std::string_view earlier) const;
};

}  // namespace sluice::mysql_sink
