// SPDX-License-Identifier: Apache-2.0
#include "core/client/imported_records.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "core/base/checksum.hpp"
#include "core/client/answer.hpp"
#include "core/node/node.hpp"

namespace sluice::client {
namespace {

constexpr std::uint64_t kImportedScanBytes = 1U << 20;
constexpr std::chrono::seconds kImportedScanTimeout{20};

Result<ImportedIds> find_imported_ids(node::Node& node, GroupId group) {
  return Answer<ImportedIds>::wait(kOperationDeadline, [&](auto done) {
    node.inspect_catalog([group, done = std::move(done)](const Result<const metadata::Catalog*>& catalog) mutable {
      if (!catalog) return done(fail(catalog.error()));
      for (const auto& [name, topic] : (*catalog)->topics()) {
        const auto found = std::ranges::find(topic.groups, group);
        if (found != topic.groups.end()) return done(ImportedIds(topic.name, narrow<std::uint32_t>(found - topic.groups.begin())));
      }
      done(fail(Errc::kPartitionNotFound, "the topic was deleted during the search by time"));
    });
  });
}

}  // namespace

ImportedIds::ImportedIds(const TopicName& topic, std::uint32_t partition)
    : topic_hash_(xxh3_64(as_bytes(topic.topic)) + 3 * xxh3_64(as_bytes(topic.stream))), partition_(partition) {}

U128 ImportedIds::make(Offset offset, TimestampUs origin, std::uint32_t source) const {
  std::array<std::byte, 28> seed{};
  store_le(seed.data(), topic_hash_);
  store_le(seed.data() + 8, offset.value());
  store_le(seed.data() + 16, origin.value());
  store_le(seed.data() + 24, partition_);
  const U128 hash = xxh3_128(seed);
  return {hash.low, (std::uint64_t{source} << 32) | (hash.high & UINT32_MAX)};
}

std::optional<std::uint32_t> ImportedIds::source_of(const LogRecord& stored) const {
  const auto source = static_cast<std::uint32_t>(stored.record.id.high >> 32);
  return stored.record.id == make(stored.offset, stored.record.origin_timestamp, source) ? std::optional(source) : std::nullopt;
}

Offset ImportedTimes::resume(PartitionRef partition, TimestampUs at) {
  const std::lock_guard lock(mutex_);
  const auto found = latest_.find(partition);
  return found != latest_.end() && found->second.at <= at ? found->second.next : Offset(0);
}

Result<Offset> ImportedTimes::skip_older(Client& client, node::Node& node, PartitionRef partition, Offset from, TimestampUs at) {
  const auto deadline = std::chrono::steady_clock::now() + kImportedScanTimeout;
  std::optional<ImportedIds> ids;
  const Offset start = std::max(from, resume(partition, at));
  bool has_skipped = start > from;
  for (Offset next = start;;) {
    // In a partition that was not imported, the first record ends the search.
    const ReadRequest request{.from = next, .records_max = UINT32_MAX, .bytes_max = ids ? kImportedScanBytes : 1, .whole_entries = true};
    const Result<ReadResult> read = client.read(partition, request);
    if (!read && read.error().is(Errc::kOutOfRange))
      return has_skipped ? fail(sluice::Errc::kTimeout, "retention overtook the search by time; try again") : Result<Offset>(from);
    if (!read) return fail(read.error());
    for (const LogRecord& stored : read->records) {
      const bool is_older = stored.record.origin_timestamp < at;
      if (is_older && !ids) {
        SLUICE_TRY(ids, find_imported_ids(node, partition.group));
      }
      if (!is_older || !ids->source_of(stored)) return has_skipped ? stored.offset : from;
      has_skipped = true;
    }
    if (read->next <= next) return has_skipped ? next : from;
    next = read->next;
    if (!has_skipped) continue;
    const std::lock_guard lock(mutex_);
    latest_[partition] = {at, next};
    if (std::chrono::steady_clock::now() > deadline) {
      return fail(sluice::Errc::kTimeout, fmt::format("the search by time has read the imported records up to offset {} of {}; "
                                                      "try again to continue it",
                                                      next, read->high_watermark));
    }
  }
}

}  // namespace sluice::client
