// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::pg_dump {

// The target's table `sluice_move`, which says what moves have done there. Each record has a kind, a name and a value:
//
//   created       a definition's key         a hash of the source's SQL
//   unvalidated   a foreign key's key        the statements that complete it
//   refreshed     a materialized view's key  empty
//   large_object  its OID                    empty
//   sink          the key of a move's sink   empty
//   done          "large_objects"            empty
class MoveRecords {
 public:
  // Call it before the search path is cleared.
  explicit MoveRecords(postgres::Connection& sql);

  [[nodiscard]] std::map<std::string, std::string> read(std::string_view kind) const;
  // These return statements, so that a record commits with the change that it describes.
  [[nodiscard]] std::string set(std::string_view kind, std::string_view name, std::string_view value);
  [[nodiscard]] std::string erase(std::string_view kind, std::string_view name) const;
  void drop();

  [[nodiscard]] const std::string& schema() const { return schema_; }  // quoted
  [[nodiscard]] std::string table() const { return schema_ + ".sluice_move"; }
  void create();

 private:
  postgres::Connection& sql_;
  std::string schema_;
  bool exists_ = false;
};

}  // namespace sluice::pg_dump
