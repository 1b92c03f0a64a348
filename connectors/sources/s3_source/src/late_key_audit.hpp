// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/s3/client.hpp"
#include "source_settings.hpp"
#include "source_state.hpp"

namespace sluice::s3 {

// Hashes of the keys that were read. They are not stored, so after a restart the set is complete only from the first audit on.
class ReadKeys {
 public:
  explicit ReadKeys(bool complete = false) : complete_(complete) {}

  // A set that grows too large becomes incomplete.
  void add(std::string_view key);
  void sort();
  [[nodiscard]] bool is_complete() const { return complete_; }
  // Requires sort() after the last add().
  [[nodiscard]] bool contains(std::string_view key) const;

 private:
  bool complete_;
  std::vector<std::size_t> hashes_;
};

// One count of the keys up to the cursor of `ascending` discovery. More keys than were read mean that some arrived late.
// So do as many keys with another digest, and an object that is newer than all that were read.
// Recent objects are also counted apart, so that the expiry of old ones does not hide them. Reading goes on between the pages.
// If the set of read keys is complete, any key outside it is late, however many were deleted.
class LateKeyAudit {
 public:
  LateKeyAudit(const SourceState& state, ReadKeys read);

  // Lists one page. Returns true after the last.
  [[nodiscard]] bool step(Client& client, const SourceSettings& settings);
  // Call it for each object that is read meanwhile.
  void note_read(const ObjectInfo& object) {
    renewed_.add(object.key, object.modified_us);
    listed_.add(object.key);
  }
  // Stores the new counts and keys, and returns the description of the late keys, or "".
  [[nodiscard]] std::string finish(SourceState& state, ReadKeys& read);
  // Describes the deletions that could have hidden a late key, or returns "".
  [[nodiscard]] std::string doubt() const;

 private:
  std::string last_key_;
  std::set<std::string> skipped_;
  KeyCounts expected_;
  KeyCounts found_;
  KeyCounts renewed_;
  ReadKeys read_;
  ReadKeys listed_{true};
  std::int64_t unread_ = 0;
  std::string first_unread_;
  std::int64_t newer_ = 0;  // objects that are newer than all that were read
  std::string token_;
  ObjectInfo newest_;
  std::int64_t suspect_lead_us_ = 0;
  std::string suspect_;  // the key that is newer than a following key by the most
};

}  // namespace sluice::s3
