// SPDX-License-Identifier: Apache-2.0
// A table as `sluice mirror` reads it. A sink with a TableTarget uses <sluice/mirror/verify.hpp> instead.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/compare/value_form.hpp>

namespace sluice::compare {

// The canonical values of the key columns, in the order of the selected columns.
using Key = std::vector<std::string>;

struct RowView {
  std::span<const std::optional<std::string_view>> values = {};  // of the selected columns
  std::uint64_t version = 0;                                     // changes with each write; 0 if the database has no row versions
  bool filtered_out = false;                                     // the row only advances the scan
  bool has_stale_field = false;  // the row has a value that is not a column of the source, and so equals no source row
};
using RowVisitor = std::function<void(const RowView&)>;

// A unique index on exactly the key columns, none of which can be null.
struct KeyIndex {
  std::vector<std::string> columns = {};  // in index order, named as in the request
  std::string order = {};                 // equal in two tables only if they sort keys alike; empty if unknown
};

struct Sequence {
  std::string column = {};
  std::string name = {};
  std::int64_t last_value = 0;
  bool is_called = false;  // false if last_value is still to be used
  bool ascending = true;
};

// `before` and `after` are values of Sequence::last_value.
struct SequenceChange {
  enum class Result : std::uint8_t { kSet, kKept, kFailed };
  Result result = Result::kFailed;
  std::string name = {};
  std::optional<std::int64_t> before = {};
  std::optional<std::int64_t> after = {};
  std::string problem = {};
};

// One table on a connection of its own. Each read is one statement outside a transaction.
class Table {
 public:
  virtual ~Table() = default;

  [[nodiscard]] virtual std::string name() const = 0;
  [[nodiscard]] virtual std::uint64_t estimated_rows() const = 0;
  // Of a source: a sentence on how rows can change without an event, or an empty text.
  [[nodiscard]] virtual std::string unlogged_hint() const { return {}; }
  // The columns that a caller may read.
  [[nodiscard]] virtual std::vector<Column> columns() const = 0;
  // The column that holds the values of `source`, if there is one.
  [[nodiscard]] virtual std::optional<Column> column_for(const Column& source) const = 0;
  // If true, column_for also finds a column that no row has.
  [[nodiscard]] virtual bool accepts_any_column() const { return false; }
  [[nodiscard]] virtual std::optional<KeyIndex> find_index(const std::vector<std::string>& key) = 0;

  // Precedes the reads. Each column exists, and `index` is that of the key columns, if there are any.
  virtual void select(const std::vector<Column>& columns, const KeyIndex& index) = 0;
  // If false, a table with a key is scanned with read_unordered too, and KeyIndex::order must be empty.
  [[nodiscard]] virtual bool sorts_by_key() const { return true; }
  // Visits the first `limit` rows in (after, through]. An empty bound is open.
  virtual void read_in_key_order(const Key& after, const Key& through, std::size_t limit, const RowVisitor& visit) = 0;
  // Visits about `limit` rows in any order, or all if the database cannot resume a scan. Returns the next cursor, which is empty at the
  // end.
  [[nodiscard]] virtual Key read_unordered(const Key& cursor, std::size_t limit, const RowVisitor& visit) = 0;
  // Visits the rows that have one of the keys. Returns false if the server rejects a key value.
  [[nodiscard]] virtual bool find_rows(std::span<const Key> keys, const RowVisitor& visit) = 0;

  // The sequences that supply values for the columns.
  [[nodiscard]] virtual std::vector<Sequence> sequences() = 0;
  // Moves the sequence of the same column to the position of `source`, unless it is already there or beyond.
  [[nodiscard]] virtual SequenceChange advance(const Sequence& source) = 0;
};

}  // namespace sluice::compare
