// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include <sluice/sink.hpp>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "connectors/lib/sql/mirror/tracking.hpp"
#include "connectors/lib/sql/offset_row.hpp"

namespace sluice::sql {

// Marks each partition whose first records the target never received, until all of its tables have begun a snapshot. A quiet table
// has no events, so no table status can report it. The functions need no transaction: the gap's note decides, and its mark follows. One
// thread at a time.
class MissedStarts {
 public:
  MissedStarts(Tracking& tracking, const SinkSettings& settings) : tracking_(tracking), settings_(settings) {}

  // `is_new` means that the target has no offset for the partition.
  void assign(const Assignment& part, bool is_new);
  [[nodiscard]] bool concerns(const Batch& batch) const { return !gaps_.empty() && gaps_.contains(partition_name(batch)); }
  // Call before a batch is written, if concerns() is true. A batch may repeat.
  void observe(const Batch& batch);
  // Forgets the gap of an acknowledged mark.
  void accept(const mirror::Mark& mark);

 private:
  struct Gap {
    bool confirmed = false;            // the first event did not show a target that was loaded by other means
    std::set<std::string> begun = {};  // the ids of the tables that have begun a snapshot

    [[nodiscard]] std::string encode() const;
    [[nodiscard]] static Gap decode(std::string_view text);
    bool operator==(const Gap&) const = default;
  };

  // Updates `gap`, and returns true if the record ends it.
  [[nodiscard]] bool closes(Gap& gap, MirrorTarget& target, const Record& record, std::string_view topic);

  Tracking& tracking_;
  const SinkSettings& settings_;
  cdc::TableInfoReader sources_;
  std::set<std::string> gaps_;  // each a partition_name
};

}  // namespace sluice::sql
