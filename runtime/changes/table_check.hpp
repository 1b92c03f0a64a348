// SPDX-License-Identifier: Apache-2.0
// Compares the tables of a change source with those of a mirror sink, and decides which snapshots to request. It does no I/O.
//
// It can overlook a missing table in these cases:
// - The sink does not read the table's topic.
// - The sink has 10,000 tables or more.
// - The sink has `request_snapshots` off, and either did not start from `earliest` or first ran under a release without this check.
// - The source has `snapshot = false` or `truncate_events = false`, or writes Debezium's event format.
// - The source or the sink has a transform that could drop or redirect records, or converts them from or to a format other than JSON.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/changes/table_memory.hpp"

namespace sluice::changes {

inline constexpr std::int64_t kSnapshotRequestsMax = 3;  // per table, until it has been whole and a day has passed

struct SinkTable {
  bool is_streaming = false;
  bool is_held = false;
  bool needs_snapshot = false;
  std::string text{};
};

// One look at a running source and a running sink.
struct TableFacts {
  std::map<std::string, std::string> source_tables{};  // their states, by name
  std::map<std::string, SinkTable> sink_tables{};
  std::set<std::string> topics{};  // assigned to the sink on this node, as stream/topic
  bool lists_every_table = true;   // false if a transform or the limit of tables can keep a table from the sink's list
  bool may_request = false;
  std::chrono::milliseconds now{};  // since the epoch
};

// The calls of a check. An empty result means that the call failed, and the next run repeats it.
class TableProbe {
 public:
  struct Position {
    std::uint64_t current = 0;  // of the source's database
    std::uint64_t stored = 0;   // the log has everything before it
  };
  struct Offsets {
    std::uint64_t committed = 0;
    std::uint64_t end = 0;
  };

  virtual ~TableProbe() = default;
  [[nodiscard]] virtual std::optional<Position> source_position() = 0;
  // Of each partition that is assigned to the sink.
  [[nodiscard]] virtual std::optional<std::map<std::string, Offsets>> sink_offsets() = 0;
  // The topic of each captured table.
  [[nodiscard]] virtual std::optional<std::map<std::string, std::string>> table_topics() = 0;
  // Whether the sink was meant to read this topic, and no sink does.
  [[nodiscard]] virtual bool is_overlooked(const std::string& topic) = 0;
  [[nodiscard]] virtual bool request_snapshot(const std::string& table, const std::string& cause) = 0;
};

struct TableFindings {
  std::map<std::string, std::string> missing{};  // their topics, by table; tables that the sink holds are left out
  std::map<std::string, std::string> unread{};   // likewise
  bool is_pending = false;                       // a one-off job must not end yet
};

// The comparison of one source with one sink. A table is only a suspect until the sink has read what the source had to send about it.
class TableCheck {
 public:
  explicit TableCheck(std::string source) : source_(std::move(source)) {}

  [[nodiscard]] TableFindings run(const TableFacts& facts, TableProbe& probe, TableMemory& memory);
  // Call it after either connector has restarted.
  void restart();
  // Whether run() should be called again soon.
  [[nodiscard]] bool is_checking() const { return !suspects_.empty() || has_more_requests_; }

 private:
  // The first step spares the source its calls while the sink merely lags. The last lets the sink's list follow its offsets.
  enum class Step : std::uint8_t { kSinkReads, kTopics, kSourceReads, kSinkReadsAgain, kSettles };
  using Causes = std::map<std::string, std::string>;  // by table

  void remember(const TableFacts& facts, TableMemory& memory) const;
  [[nodiscard]] Causes find_causes(const TableFacts& facts, const TableMemory& memory) const;
  // Returns true once the suspects are confirmed.
  [[nodiscard]] bool advance(const TableFacts& facts, TableProbe& probe);
  [[nodiscard]] bool finish_step(const TableFacts& facts, TableProbe& probe);
  [[nodiscard]] bool sink_has_read(TableProbe& probe);
  // Returns whether it made a request.
  bool request_snapshots(const Causes& causes, const TableFacts& facts, TableProbe& probe, TableMemory& memory);
  [[nodiscard]] std::map<std::string, std::string> find_unread(const TableFacts& facts, TableProbe& probe) const;
  void begin(Step step);

  std::string source_;
  std::map<std::string, std::string> topics_;  // by table; empty if the source did not tell
  std::set<std::string> suspects_;
  std::set<std::string> confirmed_;
  bool has_more_requests_ = false;
  Step step_ = Step::kSinkReads;
  std::optional<std::uint64_t> source_goal_;
  std::optional<std::map<std::string, TableProbe::Offsets>> sink_goal_;
  std::optional<std::chrono::milliseconds> settling_since_;
};

}  // namespace sluice::changes
