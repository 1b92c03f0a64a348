// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::cdc {

// The stored state of a OneTimeRead. Every queued event has a copy, so the large parts are shared.
// `sluice copy` reads the encoded tables; see runtime/app/commands/copy/source_snapshot.cpp.
struct OneTimeState {
  struct Table {
    std::uint64_t rows = 0;          // once it is done
    std::uint64_t earlier_rows = 0;  // the most that an abandoned snapshot has sent
    bool done = false;
    bool reload = false;      // consumers have all rows of an earlier read
    bool is_settled = false;  // an earlier read has finished with it, so it stays done if this one starts over
  };

  // The part that changes only between tables.
  struct Job {
    std::string scope = {};                    // see SnapshotView::Listing
    std::string generation = {};               // random; empty before the first snapshot
    std::int64_t commit = 0;                   // the position of the events, which grows with each snapshot
    std::map<std::string, Table> tables = {};  // those whose read has begun, by id
    std::string current = {};                  // the id of the table that is being read
    std::int64_t version = 0;                  // `commit` when its read began
    std::int64_t signature = 0;                // of its columns and order
    std::string snapshot = {};                 // Listing::snapshot of the last one that had tables to read
    std::int64_t restarts = 0;                 // how often a read has started over
    std::int64_t failures = 0;                 // the snapshots in a row that an error has ended
    bool is_finished = false;                  // the last read has sent every table
    bool is_mixed = false;                     // the tables come from snapshots that may differ
    bool has_continued = false;                // an interruption has caused that
    std::string encoded = {};                  // a JSON object, set by OneTimeState::set
  };

  std::shared_ptr<const Job> job = std::make_shared<const Job>();
  std::shared_ptr<const std::vector<std::string>> cursor = {};  // the current table's last sent key; null if its read cannot continue
  std::uint64_t rows = 0;                                       // sent of the current table
  bool at_rest = false;                                         // the log has no event that follows this state; see Outbox::drain

  void set(Job changed);
  [[nodiscard]] bool is_done(const std::string& id) const;
  // Whether a new snapshot would have to replace rows of the unfinished read.
  [[nodiscard]] bool has_partial_read() const;
  // Makes the tables of the unfinished read due again.
  void start_over();
  // Begins another read after a finished one.
  void settle();

  // Call set() first.
  [[nodiscard]] std::string encode() const;
  // Returns nothing for any other text, such as the state of a change capture.
  [[nodiscard]] static std::optional<OneTimeState> decode(std::string_view text);
};

}  // namespace sluice::cdc
