// SPDX-License-Identifier: Apache-2.0
// The record headers through which a change source tells a mirroring sink about its tables.
// docs/internals/change-protocol.md describes the protocol.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change_event.hpp>

namespace sluice::cdc {

// Begins the type of a MySQL column in kColumnsHeader. Its base type is the PostgreSQL type that has the same values.
inline constexpr std::string_view kMysqlTypePrefix = "mysql:";

enum class Phase : std::uint8_t {
  kStreaming,  // the events so far describe the whole table
  kPending,    // they do not, and a reload has not begun yet
  kSnapshot,   // some rows are still to come
  kReload,     // the table is being read again; an end marker follows
};

// Identifies the expression of a generated column.
struct Expression {
  std::string column = {};
  std::int64_t digest = 0;
  std::uint32_t serial = 0;  // orders the column's expressions, and wraps; unless it is 0, the digest is valid only in this table
};

// The value of kTableHeader.
struct TableInfo {
  std::string connector = {};  // the source's key
  std::string origin = {};     // identifies the source database
  std::string id = {};         // identifies the table in that database, across renames
  std::string schema = {};
  std::string name = {};
  std::string publication = {};
  std::int64_t version = 0;  // the commit position at which the latest snapshot began; 0 if there was none
  Phase phase = Phase::kStreaming;
  bool has_column_ids = false;
  std::vector<std::int64_t> column_ids = {};  // parallel to kColumnsHeader; they survive renames
  bool markers = true;                        // false if the source omits truncate events and snapshot markers
  bool atomic = false;                        // the event takes effect at the next commit marker
  std::int64_t fork = 0;                      // after a failover: the commit position at which the new server's history begins
  bool covered = false;                       // the table's next snapshot covers the change, and a mirror must skip it
  bool marks_ends = false;                    // a first snapshot has an end marker too
  bool swapped = false;                       // it was renamed, and another captured table has taken its old name
  std::vector<std::string> generated = {};    // the columns that a PostgreSQL source computes; the events may lack them
  std::vector<Expression> expressions = {};   // a MySQL source knows them only in a snapshot
  std::string definition = {};                // what a database of the source's kind must know to create the table

  [[nodiscard]] std::string label() const { return schema.empty() ? name : schema + '.' + name; }
  [[nodiscard]] std::string encode() const;
  // Throws RecordError.
  [[nodiscard]] static TableInfo decode(std::string_view text);
};

// The value of kMarkerHeader. kBegin is on a truncate event. The others are on records without key and payload, which a sink that does not
// know them ignores as tombstones.
struct Marker {
  enum class Kind : std::uint8_t { kNone, kBegin, kEnd, kSchema, kGone, kCommit, kBulk, kMerge, kUnknown };
  Kind kind = Kind::kNone;
  std::int64_t commit = 0;
  std::int64_t index = 0;

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static Marker of(const Record& record);
};

// The value of kPartHeader: the record holds one slice of an event's payload.
struct Part {
  std::int64_t index = 0;
  std::int64_t count = 0;  // 0 if the record is whole

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static Part of(const Record& record);
};

// Decodes the kTableHeader or kCaptureHeader of consecutive records.
class TableInfoReader {
 public:
  // Null if the record has neither. Valid until the next call. Throws RecordError.
  [[nodiscard]] const TableInfo* read(const Record& record);

 private:
  std::string header_;  // the text of info_
  TableInfo info_;
};

// True if a mirror must skip the record, without noting its position. `info` may be null.
[[nodiscard]] bool is_covered(const Record& record, const TableInfo* info);
// True if the row that this event updates may not have reached the sink yet. A later snapshot event then delivers it.
[[nodiscard]] bool row_may_be_missing(const Record& record);
// The command that reads a table again, for hints.
[[nodiscard]] std::string snapshot_command(std::string_view connector, std::string_view table);
[[nodiscard]] std::string json_quote(std::string_view text);

}  // namespace sluice::cdc
