// SPDX-License-Identifier: Apache-2.0
// The state takes about 200 bytes for each table, and is limited to 1 MiB. A mirror also stores the bounds of about 6500 partitions. A
// table whose bounds do not fit is read again when it loses a partition.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "catalog/table_definition.hpp"
#include "connectors/lib/cdc/emitter.hpp"
#include "connectors/lib/cdc/encoded_tables.hpp"
#include "connectors/lib/cdc/notices.hpp"
#include "connectors/lib/debezium/losses.hpp"
#include "visibility.hpp"

namespace sluice::postgres {

// Covers every transaction that commits before `lsn`, and the events up to `index` of the one that commits at `lsn`.
struct Position {
  std::uint64_t lsn = 0;
  std::uint64_t index = 0;

  friend auto operator<=>(const Position&, const Position&) = default;
};

// The values of a row's key columns in the order of the index, in PostgreSQL's text format.
using Key = std::vector<std::string>;

struct TableState {
  enum class Step : std::uint8_t {
    kStreaming,
    kWaiting,  // for a snapshot to begin
    kReading,  // the snapshot's chunks
    kEnding,   // only `keys` remain
  };

  // Changes of a table without a key that have no events yet, because its snapshot is to cover them. The numbers are stored.
  enum class Unsent : std::uint8_t {
    kNothing,
    kInserts,
    kInsertsAndRemovals,
    kLost,  // the snapshot will miss rows, which its truncate event must say
  };

  // The most serious migration since the last snapshot for which Debezium's envelope has no event. The numbers are stored.
  enum class Omitted : std::uint8_t { kNothing, kDefault, kPartition, kSnapshot };

  TableName name = {};
  std::string topic = {};
  std::string entry = {};
  std::shared_ptr<const Shape> shape = {};  // as of the position; null in a state of release 0.1
  Step step = Step::kStreaming;
  bool reload = false;        // consumers have rows of the table, so its snapshot ends with a marker
  bool marks_end = false;     // the begin marker of the running snapshot has promised an end marker
  bool drops = false;         // while waiting, mirrors must not get its changes
  bool sent_early = false;    // with `drops`: the consumers of Debezium's envelope have had changes
  std::string reason = {};    // for the snapshot
  std::uint64_t version = 0;  // the LSN at which the last snapshot began
  Key cursor = {};            // the snapshot has sent the rows up to this key
  std::uint64_t rows = 0;
  std::vector<Key> keys = {};            // rows to read again
  Numbers partitions = {};               // that had changes and are not part of `shape` yet
  std::vector<std::string> labels = {};  // of enums: streamed, and not part of `shape` yet; "" stands for any in a nested value
  Problem trouble = {};                  // consumers lack rows until the next snapshot
  debezium::Losses losses = {};
  std::uint32_t truncated_by = 0;  // the transaction of the last TRUNCATE
  Unsent unsent = Unsent::kNothing;
  std::vector<std::string> unmet_exclusions = {};  // see TableDefinition
  Numbers filled = {};                             // new columns whose default has been sent, and which are not part of `shape` yet
  Numbers removed = {};                            // partitions of `shape` whose removal has been sent
  Omitted omitted = Omitted::kNothing;
  bool swapped = false;  // see cdc::TableInfo
  bool repeats = false;  // only a migration caused the snapshot, and every row has had an event; see cdc::kRepeatHeader
  // It has left this name while inherits_copy() held, and no marker has said so yet. The OID is 0.
  std::optional<TableName> vacated = {};

  std::string legacy_version = {};
  std::uint64_t legacy_lsn = 0;  // a snapshot of release 0.1 covers the earlier transactions

  // Set by CdcState::put: a JSON object whose one member is the table.
  std::string encoded = {};

  [[nodiscard]] bool has_work() const { return step != Step::kStreaming || !keys.empty(); }
  // It has taken another table's name, and its first snapshot has yet to replace that table's rows at the consumers.
  [[nodiscard]] bool inherits_copy() const { return step == Step::kWaiting && reload && version == 0 && reason.empty(); }
  [[nodiscard]] cdc::SnapshotProgress progress() const {
    return {.waiting = step == Step::kWaiting,
            .reading = step == Step::kReading || step == Step::kEnding,
            .reload = reload,
            .marks_end = marks_end,
            .lacks_rows = has_work() || trouble};
  }
};

// Why a table is not captured, whatever its name is now.
struct Exclusion {
  std::string entry = {};  // of `exclude_tables`
  bool is_wanted = false;  // the table has taken the name of a captured one, or one that `tables` lists

  friend bool operator==(const Exclusion&, const Exclusion&) = default;
};
using Exclusions = std::map<Oid, Exclusion>;

// The part of the state that rarely changes.
struct Capture {
  std::string slot = {};
  std::string system_id = {};
  std::string generation = {};  // random; positions are comparable only within one generation
  std::uint64_t epoch = 0;      // grows with each connection, and orders the snapshot events of equal LSNs
  std::uint64_t fork = 0;       // where the server's history left that of the last server
  std::uint64_t revision = 0;   // grows with each edit; not stored
  Oid next_oid = 0;             // above every table of the last observation, captured or not; 0 if unknown
  bool trims_padding = false;   // `trim_padding` at the first start
  std::map<Oid, std::shared_ptr<const TableState>> tables = {};
  cdc::DroppedTables dropped = {};
  Exclusions excluded = {};                // set by CdcState::set_excluded
  std::string encoded_excluded = {};       // a JSON array; empty without exclusions
  std::string signal_cursor = {};          // see debezium::TopicSignals
  cdc::EncodedTables encoded_tables = {};  // of `tables`
};

struct Timeline {
  std::uint64_t id = 0;  // 0 if unknown
  std::uint64_t start = 0;

  friend bool operator==(const Timeline&, const Timeline&) = default;
};

// Facts that are stored with their latest values, whichever queued event the state belongs to.
struct Latest {
  Timeline timeline;
  std::vector<Transaction> unseen;        // were streamed, and may not be visible yet
  std::map<Oid, std::uint64_t> requests;  // snapshots that were asked for, with the revision that includes each
};

struct CdcState {
  std::shared_ptr<const Capture> capture;  // null before the first start
  Position position;
  const Latest* latest = nullptr;
  bool at_rest = false;  // the log has no event that follows this state; see cdc::Outbox::rest

  // Replaces `capture` with a copy and returns it for editing. Queued events keep the old one.
  Capture& edit();
  // Null if the table is not captured.
  [[nodiscard]] std::shared_ptr<const TableState> table(Oid oid) const;
  void put(TableState table);
  void update(Oid oid, const std::function<void(TableState&)>& change);
  void set_excluded(Exclusions excluded);

  [[nodiscard]] std::string encode() const;
  // Throws FatalError.
  [[nodiscard]] static CdcState decode(std::string_view text, Latest& latest);
};

[[nodiscard]] std::string format_lsn(std::uint64_t lsn);

}  // namespace sluice::postgres
