// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "connectors/lib/s3/client.hpp"
#include "source_settings.hpp"
#include "source_state.hpp"

namespace sluice::s3 {

// One count of the keys up to the cursor of `ascending` discovery. More keys than were read mean that some arrived late.
// So do as many keys with another digest, and an object that is newer than all that were read.
// Recent objects are also counted apart, so that the expiry of old ones does not hide them. Reading goes on between the pages.
class LateKeyAudit {
 public:
  explicit LateKeyAudit(const SourceState& state);

  // Lists one page. Returns true after the last.
  [[nodiscard]] bool step(Client& client, const SourceSettings& settings);
  // Call it for each object that is read meanwhile.
  void note_read(const ObjectInfo& object) { renewed_.add(object.key, object.modified_us); }
  // Stores the new counts, and returns the description of the late keys, or "".
  [[nodiscard]] std::string finish(SourceState& state) const;

 private:
  std::string last_key_;
  std::set<std::string> skipped_;
  KeyCounts expected_;
  KeyCounts found_;
  KeyCounts renewed_;
  std::int64_t newer_ = 0;  // objects that are newer than all that were read
  std::string token_;
  ObjectInfo newest_;
  std::int64_t suspect_lead_us_ = 0;
  std::string suspect_;  // the key that is newer than a following key by the most
};

}  // namespace sluice::s3
