// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "connectors/lib/pg_dump/definition.hpp"

namespace sluice::pg_dump {

// Finds the SQL that gives the target one of the source's definitions. It does no I/O. An object that a move has created follows the
// source. One that the target's owner or a sink has created only gains what it lacks.
class SchemaDiff {
 public:
  // `created` has the records of that kind.
  SchemaDiff(std::vector<Definition> target, std::map<std::string, std::string> created);

  // Null if the target lacks it.
  [[nodiscard]] const Definition* find(const std::string& key) const;
  [[nodiscard]] const std::map<std::string, Definition>& target() const { return target_; }
  [[nodiscard]] bool was_created(const std::string& key) const { return created_.contains(key); }
  [[nodiscard]] bool is_equal(const Definition& source) const;
  // Whether the target's object is the source's once statements() have run.
  [[nodiscard]] bool becomes_equal(const Definition& source) const;
  [[nodiscard]] std::vector<std::string> statements(const Definition& source) const;
  // The first line of each side that the other lacks.
  [[nodiscard]] std::string difference(const Definition& source) const;
  void note_created(const Definition& source);

  [[nodiscard]] static std::string fingerprint(const Definition& source);

 private:
  [[nodiscard]] std::vector<std::string> table_changes(const Definition& source, const Definition& existing) const;
  [[nodiscard]] std::vector<std::string> primary_key_changes(const Definition& source, const Definition& table, const Part& key) const;

  std::map<std::string, Definition> target_;
  std::map<std::string, std::string> created_;
};

}  // namespace sluice::pg_dump
