// SPDX-License-Identifier: Apache-2.0
// A change of many rows that the source's log describes only by a condition, such as a cascade, a dropped partition or a column's default.
// docs/internals/change-protocol.md describes its record.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::cdc {

struct ColumnValue {
  std::string column = {};
  std::string value = {};  // JSON, as in the table's row events

  bool operator==(const ColumnValue&) const = default;
};

struct BulkChange {
  enum class Kind : std::uint8_t {
    kUpdate,
    kDelete,
    kTruncate,  // deletes the rows of a partition; a sink that ignores truncates keeps them
  };

  struct Term {
    enum class Test : std::uint8_t {
      kEqual,              // a null equals a null
      kEqualIgnoringCase,  // of ASCII letters
      kAtLeast,            // for integers, dates and timestamps only. A null fails this test and the next.
      kBelow,
    };
    std::string column = {};
    Test test = Test::kEqual;
    std::string value = {};  // like ColumnValue::value

    bool operator==(const Term&) const = default;
  };

  // A foreign key. A row with a null in `columns` references nothing.
  struct Reference {
    std::vector<std::string> columns = {};
    std::string table = {};  // TableInfo::id of the referenced table
    std::vector<std::string> referenced = {};
    bool ignores_case = false;  // text columns are compared as by Test::kEqualIgnoringCase
    // The table references itself. The step keeps the rows that are selected so far, and adds their descendants at any depth.
    bool recursive = false;

    bool operator==(const Reference&) const = default;
  };

  Kind kind = Kind::kUpdate;
  std::vector<ColumnValue> values = {};  // the assignments of an update; they may change the key
  // `terms` select the rows of the last table of `path` that pass all of them. Each reference, from the last to the first, then selects the
  // rows that reference those. Without a path, `terms` select rows of the event's table.
  std::vector<Reference> path = {};
  std::vector<Term> terms = {};

  [[nodiscard]] bool selects_every_row() const { return path.empty() && terms.empty(); }
  // The value of kBulkHeader.
  [[nodiscard]] std::string encode() const;
  // Throws RecordError.
  [[nodiscard]] static BulkChange decode(std::string_view text);

  bool operator==(const BulkChange&) const = default;
};

}  // namespace sluice::cdc
