// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "core/entry/entry.hpp"

namespace sluice::backup {

// Selects what a backup keeps of the entries between PartitionCut::positions and PartitionCut::records: every record at its offset, the
// states of settled sources, the begins and ends of transactions, and no other state or operation.
class RecordTail {
 public:
  // `decisions_end` is where the backup ends in the coordinator's partition. A commit that was decided later becomes an abort.
  explicit RecordTail(std::set<std::string, std::less<>> settled_sources, Offset decisions_end = {})
      : settled_sources_(std::move(settled_sources)), decisions_end_(decisions_end) {}

  // Takes the entries in log order. Returns nothing for an entry that is left out.
  [[nodiscard]] Result<std::optional<entry::EntryDraft>> keep(const entry::EntryView& view);

 private:
  std::set<std::string, std::less<>> settled_sources_;
  Offset decisions_end_;
};

}  // namespace sluice::backup
