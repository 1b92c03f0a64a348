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
// states of settled sources, and no other state or operation.
class RecordTail {
 public:
  explicit RecordTail(std::set<std::string, std::less<>> settled_sources) : settled_sources_(std::move(settled_sources)) {}

  // Takes the entries in log order. Returns nothing for an entry that is left out.
  [[nodiscard]] Result<std::optional<entry::EntryDraft>> keep(const entry::EntryView& view);

 private:
  std::set<std::string, std::less<>> settled_sources_;
};

}  // namespace sluice::backup
