// SPDX-License-Identifier: Apache-2.0
#include "late_key_audit.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace sluice::s3 {

void ReadKeys::add(std::string_view key) {
  constexpr std::size_t kKeysMax = 4'000'000;
  if (hashes_.size() == kKeysMax) *this = ReadKeys();
  if (complete_) hashes_.push_back(std::hash<std::string_view>()(key));
}

void ReadKeys::sort() {
  std::ranges::sort(hashes_);
}

bool ReadKeys::contains(std::string_view key) const {
  return std::ranges::binary_search(hashes_, std::hash<std::string_view>()(key));
}

LateKeyAudit::LateKeyAudit(const SourceState& state, ReadKeys read)
    : last_key_(state.after),
      skipped_(state.skipped),
      expected_(state.counts),
      found_{.since_us = state.counts.since_us},
      renewed_{.known = true, .since_us = recent_since(state.counts.newest_us)},
      read_(std::move(read)) {
  read_.sort();
}

bool LateKeyAudit::step(Client& client, const SourceSettings& settings) {
  ListPage page = client.list({.prefix = settings.prefix, .token = token_, .max_keys = settings.page_size});
  for (const ObjectInfo& object : page.objects) {
    if (object.key > last_key_) return true;
    if (!settings.selects(object) || skipped_.contains(object.key)) continue;
    found_.add(object.key, object.modified_us);
    renewed_.add(object.key, object.modified_us);
    listed_.add(object.key);
    if (read_.is_complete() && !read_.contains(object.key) && unread_++ == 0) first_unread_ = object.key;
    if (object.modified_us > expected_.newest_us) ++newer_;
    if (object.modified_us > newest_.modified_us) newest_ = object;
    if (newest_.modified_us - object.modified_us > suspect_lead_us_) {
      suspect_lead_us_ = newest_.modified_us - object.modified_us;
      suspect_ = newest_.key;
    }
  }
  token_ = std::move(page.next_token);
  return token_.empty();
}

std::string LateKeyAudit::finish(SourceState& state, ReadKeys& read) {
  read = std::move(listed_);
  state.counts = renewed_;
  const bool exchanged = (found_.total == expected_.total && found_.total_digest != expected_.total_digest) ||
                         (found_.recent == expected_.recent && found_.recent_digest != expected_.recent_digest);
  const auto late =
      std::max<std::int64_t>({found_.total - expected_.total, found_.recent - expected_.recent, newer_, unread_, exchanged ? 1 : 0});
  const std::string& suspect = unread_ > 0 ? first_unread_ : suspect_;
  if (!expected_.known || late <= 0) return "";
  return fmt::format("at least {} object(s) were added or replaced before the key {} after it was read{}", late, last_key_,
                     suspect.empty() ? "" : ", probably " + suspect);
}

std::string LateKeyAudit::doubt() const {
  const std::int64_t deleted = expected_.total - found_.total;
  if (!expected_.known || read_.is_complete() || deleted <= 0) return "";
  return fmt::format("at least {} object(s) before the key {} were deleted, so a late key among them cannot be ruled out", deleted,
                     last_key_);
}

}  // namespace sluice::s3
