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
struct OneTimeState {
  struct Table {
    std::uint64_t rows = 0;  // once it is done
    bool done = false;
    bool reload = false;  // consumers have all rows of an earlier read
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
    std::string encoded = {};                  // set by OneTimeState::set
  };

  std::shared_ptr<const Job> job = std::make_shared<const Job>();
  std::shared_ptr<const std::vector<std::string>> cursor = {};  // the current table's last sent key; null if its read cannot continue
  std::uint64_t rows = 0;                                       // sent of the current table
  bool at_rest = false;                                         // the log has no event that follows this state; see Outbox::drain

  void set(Job changed);
  [[nodiscard]] bool is_done(const std::string& id) const;

  // Call set() first.
  [[nodiscard]] std::string encode() const;
  // Returns nothing for any other text, such as the state of a change capture.
  [[nodiscard]] static std::optional<OneTimeState> decode(std::string_view text);
};

}  // namespace sluice::cdc
