// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ddl/tokens.hpp"

namespace sluice::mysql_cdc {

// A foreign key with an action that changes rows. Column names are in lower case.
struct ForeignKey {
  // The state stores the numbers of these two enums.
  enum class Action : std::uint8_t { kNone, kCascade, kSetNull };
  // Which values of a column the server takes for equal.
  enum class Match : std::uint8_t {
    kUnsupported,
    kValue,         // only identical ones
    kBinaryText,    // also those that differ in trailing spaces
    kCasedText,     // of printable ASCII, only identical ones
    kCaselessText,  // of printable ASCII, also those that differ in case
  };

  TableName child = {};
  std::string name = {};  // in lower case; empty if unknown
  std::vector<std::string> columns = {};
  TableName parent = {};
  std::vector<std::string> referenced = {};  // empty if unknown
  Action on_delete = Action::kNone;
  Action on_update = Action::kNone;

  // Only the catalog has these two.
  std::vector<Match> matches = {};  // parallel to `columns`
  bool is_assignable = false;       // an action stores the parent's values as they are, and changes no generated column

  bool is_doubtful = false;  // it may not exist, or may have other columns

  // Compares what a statement and the catalog both tell.
  [[nodiscard]] bool is_same(const ForeignKey& other) const;
  bool operator==(const ForeignKey&) const = default;
};

struct KeyChanges {
  std::vector<ForeignKey> added = {};
  std::vector<std::string> dropped = {};  // names of constraints of any kind, in lower case
};

// Reads a whole CREATE TABLE or ALTER TABLE statement of `table`. Table names are not folded.
[[nodiscard]] KeyChanges key_changes(Tokens statement, const TableName& table);

}  // namespace sluice::mysql_cdc
