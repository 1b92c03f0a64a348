// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/mirror/engine.hpp>
#include <sluice/sink.hpp>

#include "connectors/lib/sql/mirror/missed_starts.hpp"
#include "connectors/lib/sql/mirror/sql_store.hpp"

namespace sluice::sql {

// Runs the mirror engine on a session, and upgrades the tracking rows of earlier releases.
// A function that throws leaves the session unusable. One thread at a time.
class Mirror {
 public:
  Mirror(const Dialect& dialect, const SinkSettings& settings, const Context& context);

  // Prepares the tracking tables and shows the stored state of the partitions' tables. Call before their offset rows are created.
  void assign(Session& sql, std::span<const Assignment> parts);
  // False if the tracking tables cannot be used. Known after assign.
  [[nodiscard]] bool is_tracking() const { return tracking_; }
  // Whether write must handle these records.
  [[nodiscard]] bool accepts(Session& sql, const Batch& batch, std::uint32_t begin, std::uint32_t end);

  // These three are like those of the engine. The session is in a transaction that has done nothing yet.
  [[nodiscard]] std::optional<Outcome> write(Session& sql, OffsetRow& offsets, const Batch& batch, std::uint32_t begin, std::uint32_t end);
  [[nodiscard]] bool retry(Session& sql, const std::string& key);
  void check_targets(Session& sql);

  [[nodiscard]] mirror::Engine& engine() { return engine_; }
  [[nodiscard]] MissedStarts& missed_starts() { return missed_starts_; }

 private:
  // Records this job in its rows from release 0.2.0. `applied` has the job's source positions by topic.
  void adopt_tables(SqlStore& store, const std::map<std::string, std::string>& applied);
  // Copies each MySQL table's publication to the rows that release 0.2.0 wrote for the same database.
  void share_publications(SqlStore& store);
  [[nodiscard]] std::string choose_queue(Session& sql, const Assignment& part, const OffsetHistory& history);

  const Dialect& dialect_;
  const SinkSettings& settings_;
  const Context& context_;
  mirror::Engine engine_;
  MissedStarts missed_starts_{dialect_, settings_, context_};
  std::string job_;
  std::map<std::string, std::string> open_queues_;  // by partition_name
  std::set<std::string> shared_publications_;       // each after its origin
  std::vector<TrackedTable> unshared_;              // committed tables whose publications are new
  bool tracking_ = false;
};

}  // namespace sluice::sql
