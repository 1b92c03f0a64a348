// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/state_log.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/checksum.hpp"
#include "core/base/mutation.hpp"
#include "core/node/errc.hpp"

namespace sluice::node {
namespace {

constexpr std::uint64_t kMagic = 0x5345544154535753ULL;  // "SWSTATES"
constexpr std::uint64_t kVersion = 1;
constexpr std::size_t kPageBytes = 512;  // one sector, so that a torn write leaves the old one
constexpr std::size_t kPageUsedBytes = 64;
constexpr std::uint64_t kFileBytesMax = 1ULL << 30;
constexpr std::uint64_t kCompactFactor = 4;  // a file that is so many times as long as it must be is written anew

using PageStart = std::array<std::byte, kPageUsedBytes>;

// Says that everything before `end` was durable.
PageStart encode_page(std::uint64_t end) {
  PageStart out{};
  store_le(out.data(), kMagic);
  store_le(out.data() + 8, kVersion);
  store_le(out.data() + 16, end);
  store_le(out.data() + kPageUsedBytes - 8, xxh3_64(Bytes(out).first(kPageUsedBytes - 8)));
  return out;
}

std::optional<std::uint64_t> decode_page(Bytes bytes) {
  if (bytes.size() < kPageBytes || load_le<std::uint64_t>(bytes.data()) != kMagic) return std::nullopt;
  if (load_le<std::uint64_t>(bytes.data() + kPageUsedBytes - 8) != xxh3_64(bytes.first(kPageUsedBytes - 8))) return std::nullopt;
  return load_le<std::uint64_t>(bytes.data() + 16);
}

}  // namespace

Result<std::unique_ptr<StateLog>> StateLog::open(storage::Storage& storage, std::string directory, std::uint64_t compact_bytes) {
  std::unique_ptr<StateLog> log(new StateLog(storage, std::move(directory), compact_bytes));
  auto bytes = storage::read_file(storage, log->path(), kFileBytesMax);
  if (!bytes && storage::is_absent(bytes.error())) return log;
  if (!bytes) return fail(std::move(bytes).error());
  SLUICE_TRY(const Bytes whole, log->load(*bytes));
  auto written = log->write_anew(log->contents());
  if (!written && written.error().is(sluice::Errc::kNoSpace)) written = log->write_in_place(whole);
  if (!written) return fail(std::move(written).error());
  return log;
}

std::string StateLog::path() const {
  return fmt::format("{}/{}", directory_, kStateLogName);
}

std::unexpected<Error> StateLog::damaged(std::uint64_t position) const {
  return fail(Error(Errc::kDamagedDirectory,
                    fmt::format("'{}' is damaged at byte {}: the replication state of this node is lost. "
                                "Restore the file. If this node is the only one of its cluster, move the file away instead: the next start "
                                "rebuilds it from the logs, and no record depends on it",
                                path(), position))
                  .with("file", path()));
}

// What of it is whole.
Result<Bytes> StateLog::load(Bytes bytes) {
  const auto durable = decode_page(bytes);
  if (!durable) return damaged(0);
  if (const auto version = load_le<std::uint64_t>(bytes.data() + 8); version > kVersion) {
    return fail(Errc::kNewerFormat,
                fmt::format("'{}' has format version {}, this release reads versions up to {}", path(), version, kVersion));
  }
  std::uint64_t end = kPageBytes;
  while (auto record = vsr::decode_state(bytes.subspan(end))) {
    newest_[{record->group, record->incarnation}] = {bytes.begin() + static_cast<std::ptrdiff_t>(end),
                                                     bytes.begin() + static_cast<std::ptrdiff_t>(end + record->bytes)};
    end += record->bytes;
  }
  // What was being written when the process or the machine died was not answered: nothing depends on it.
  if (end < *durable && !SLUICE_MUTATED(kLostStateServed)) return damaged(end);
  return bytes.first(end);
}

// Beside the old file, and then in its place. base.no_space: nothing has changed.
Result<void> StateLog::write_anew(Bytes bytes) {
  SLUICE_TRY(file_, storage::replace_and_open(storage_, directory_, kStateLogName, bytes));
  end_ = bytes.size();
  torn_ = false;
  return {};
}

// The same bytes to the same places need no room.
Result<void> StateLog::write_in_place(Bytes bytes) {
  SLUICE_TRY(file_, storage_.open(path(), storage::OpenMode::kReadWrite));
  end_ = bytes.size();
  SLUICE_CHECK(file_->write(0, bytes));
  SLUICE_CHECK(cut_torn());
  return mark_durable();
}

std::optional<vsr::GroupState> StateLog::find(GroupDirectory group) const {
  const std::lock_guard lock(memory_mutex_);
  const auto found = newest_.find(group);
  if (found == newest_.end()) return std::nullopt;
  return vsr::decode_state(found->second)->state;
}

Result<void> StateLog::append(std::span<const Record> records) {
  Request own{records};
  {
    const std::lock_guard lock(memory_mutex_);
    waiting_.push_back(&own);
  }
  const std::lock_guard lock(file_mutex_);
  // Who was here before may have written them with his own.
  if (!own.outcome) write_requests();
  return *std::move(own.outcome);
}

void StateLog::write_requests() {
  std::vector<Request*> requests;
  {
    const std::lock_guard lock(memory_mutex_);
    requests.swap(waiting_);
  }
  Result<void> outcome = broken_ ? fail(*broken_) : write(requests);
  if (outcome && end_ >= compact_at_) outcome = compact();
  if (!outcome && !outcome.error().is(sluice::Errc::kNoSpace)) broken_ = outcome.error();
  for (Request* request : requests) request->outcome = outcome;
}

Result<void> StateLog::write(std::span<Request* const> requests) {
  if (!file_) SLUICE_CHECK(write_anew(contents()));
  // Behind shorter records it would look like newer ones.
  if (torn_) SLUICE_CHECK(cut_torn());
  std::vector<Bytes> parts;
  std::uint64_t bytes = 0;
  for (const Request* request : requests) {
    for (const Record& record : request->records) {
      parts.emplace_back(record.bytes);
      bytes += record.bytes.size();
    }
  }
  if (auto written = file_->write(end_, parts); !written) {
    torn_ = true;
    return written;
  }
  SLUICE_CHECK(storage::final_outcome(file_->sync()));
  end_ += bytes;
  {
    const std::lock_guard lock(memory_mutex_);
    for (const Request* request : requests) {
      for (const Record& record : request->records) newest_[record.group] = record.bytes;
    }
  }
  return mark_durable();
}

Result<void> StateLog::cut_torn() {
  if (!SLUICE_MUTATED(kTornStateKept)) SLUICE_CHECK(file_->truncate(end_));
  SLUICE_CHECK(storage::final_outcome(file_->sync()));
  torn_ = false;
  return {};
}

// Itself with the next sync, or when the system likes: from then on damage to these records is known to be damage.
Result<void> StateLog::mark_durable() {
  auto marked = file_->write(0, encode_page(end_));
  return marked || marked.error().is(sluice::Errc::kNoSpace) ? Result<void>() : marked;
}

ByteVector StateLog::contents() const {
  const std::lock_guard lock(memory_mutex_);
  ByteVector out(kPageBytes);
  for (const auto& [group, record] : newest_) out.insert(out.end(), record.begin(), record.end());
  std::ranges::copy(encode_page(out.size()), out.begin());
  return out;
}

Result<void> StateLog::compact() {
  const ByteVector bytes = contents();
  compact_at_ = std::max(compact_bytes_, kCompactFactor * bytes.size());
  if (end_ < compact_at_) return {};
  auto written = write_anew(bytes);
  if (written || !written.error().is(sluice::Errc::kNoSpace)) return written;
  compact_at_ = 2 * end_;  // the old one goes on
  return {};
}

void StateLog::forget(GroupDirectory group) {
  const std::lock_guard lock(memory_mutex_);
  newest_.erase(group);
}

void StateLog::keep_only(const std::set<GroupDirectory>& groups, Op known_to) {
  const std::lock_guard lock(memory_mutex_);
  std::erase_if(newest_,
                [&](const auto& entry) { return !groups.contains(entry.first) && entry.first.incarnation.value() <= known_to.value(); });
}

}  // namespace sluice::node
