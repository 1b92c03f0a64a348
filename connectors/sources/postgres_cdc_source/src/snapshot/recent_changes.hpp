// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <map>

#include "event_writer.hpp"
#include "snapshot/chunk_reader.hpp"

namespace sluice::postgres {

// The streamed changes of one table that a chunk's snapshot may not have seen.
class RecentChanges {
 public:
  struct Entry {
    Stamp stamp;
    bool is_truncate = false;
    pgoutput::Change::Kind kind = pgoutput::Change::Kind::kInsert;
    pgoutput::Change::Old old = pgoutput::Change::Old::kNone;
    RowBlock before = {};
    RowBlock after = {};

    // Points into the entry.
    [[nodiscard]] pgoutput::Change change() const;
  };

  // The combined effect of the entries on the rows of a table with a key. It points into the entries.
  class Overlay {
   public:
    enum class Result : std::uint8_t { kCurrent, kDeleted, kUnknown };

    // Brings a snapshot row up to date. kUnknown means that the row has values which neither the snapshot nor the changes contain.
    [[nodiscard]] Result update(Tuple& row) const;
    // The state of a row that the snapshot did not have.
    [[nodiscard]] Result find(const Key& key) const;

   private:
    friend class RecentChanges;
    struct Row {
      Tuple values;
      bool deleted = false;
      bool is_new = false;  // the snapshot's row with this key is another row
    };
    std::vector<std::size_t> key_;
    std::map<Key, Row> rows_;
    bool truncated_ = false;
  };

  // `change` is null for a truncate.
  void add(const pgoutput::Change* change, const Stamp& stamp);
  void forget_visible(const Visibility& visibility);
  [[nodiscard]] Overlay overlay(const std::vector<std::size_t>& key) const;
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
};

[[nodiscard]] bool has_unchanged_value(const Tuple& row);

}  // namespace sluice::postgres
