// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace sluice::pg_dump {

// One entry of pg_dump's plain output.
struct Entry {
  std::string type = {};    // such as "TABLE" or "FK CONSTRAINT"
  std::string schema = {};  // "-" if it has none
  std::string name = {};    // unquoted; a constraint, trigger or default has its table's name and a space before its own
  std::string sql = {};     // empty if pg_dump only sets the owner
  std::string owner_sql = {};
  bool is_post_data = false;
};

// Splits the output at its comments "-- Name: …". Such a line inside a string, a name or a function's body is text.
// The settings at the start and psql's commands are dropped.
[[nodiscard]] std::vector<Entry> parse_dump(std::string_view dump);

}  // namespace sluice::pg_dump
