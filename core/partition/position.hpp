// SPDX-License-Identifier: Apache-2.0
// What a partition remembers of those who read it and those who write it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"

namespace sluice::partition {

inline constexpr std::size_t kMemberNameMax = 64;  // of a consumer group: a connector's key
inline constexpr std::size_t kSplitNameMax = 128;
inline constexpr std::size_t kSourceNameMax = kMemberNameMax + 1 + kSplitNameMax;  // a connector's key, or `<key>/<split>`
// Whether the source is a connector as a whole. A release before splits reads what is written of it, and must refuse the rest: it would
// take no notice of a split's state, and lose it.
[[nodiscard]] constexpr bool is_key(std::string_view source) {
  return source.size() <= kMemberNameMax && !source.contains('/');
}
// The connector that a source belongs to: itself, or what it is a split of.
[[nodiscard]] constexpr std::string_view key_of(std::string_view source) {
  return source.substr(0, source.find('/'));
}
// The split's own name; empty if the source is a connector as a whole.
[[nodiscard]] constexpr std::string_view split_of(std::string_view source) {
  const std::size_t slash = source.find('/');
  return slash == std::string_view::npos ? std::string_view() : source.substr(slash + 1);
}
[[nodiscard]] inline std::string source_name(std::string_view key, std::string_view split) {
  std::string name(key);
  if (!split.empty()) name.append("/").append(split);
  return name;
}
// A retention hold is a source of this name without a state. If the topic waits for consumers, retention keeps what the group has not
// committed, even beyond hard_bytes and before the group's first assignment. The hold is forgotten with the connector. Releases that do
// not know holds store and ignore it.
inline constexpr std::string_view kHoldSplit = "~retention-hold";
[[nodiscard]] inline std::string hold_name(std::string_view group) {
  return source_name(group, kHoldSplit);
}
// A reservation is a source `<group>/~retention-wait` without a state. Until the group has a position, retention treats it as a consumer
// that has committed nothing. Unlike a hold, it yields to hard_bytes. Releases that do not know reservations store and ignore them.
inline constexpr std::string_view kReservationSplit = "~retention-wait";
inline constexpr std::size_t kWriterVersionMax = 64;
inline constexpr std::size_t kSourceStateBytesMax = 1U << 20;
inline constexpr std::size_t kConsumersMax = 1024;
inline constexpr std::size_t kSourcesMax = 4096;
inline constexpr std::size_t kSourceStatesBytesMax = 64U << 20;  // of all sources together: a checkpoint holds them

inline constexpr std::size_t kGapsMax = 4096;  // a partition remembers the newest ones

// The offsets [from, to).
struct OffsetRange {
  Offset from{};
  Offset to{};
  friend bool operator==(const OffsetRange&, const OffsetRange&) = default;
};

// Which records of Kafka transactions a read returns.
enum class Isolation : std::uint8_t {
  kCommitted,    // stops at the oldest open transaction, and skips aborted records
  kUncommitted,  // all of them
};

// Where the records of a partition went. Cumulative since `start_offset`; each commit carries all of it, and apply refuses a commit
// whose sum is not committed_next - start_offset. `sluice connector audit` recomputes it from the log.
struct Accounting {
  std::uint64_t delivered = 0;
  std::uint64_t filtered = 0;
  std::uint64_t skipped = 0;
  std::uint64_t dead_lettered = 0;
  std::uint64_t expired = 0;  // trimmed by retention before it was read
  std::uint64_t gap = 0;      // offsets covered by committed Gap entries

  [[nodiscard]] std::uint64_t sum() const { return delivered + filtered + skipped + dead_lettered + expired + gap; }
  Accounting& operator+=(const Accounting& more) {
    delivered += more.delivered;
    filtered += more.filtered;
    skipped += more.skipped;
    dead_lettered += more.dead_lettered;
    expired += more.expired;
    gap += more.gap;
    return *this;
  }
  friend bool operator==(const Accounting&, const Accounting&) = default;
};

// What a partition remembers of one consumer group (a sink connector's key).
struct GroupPosition {
  Epoch epoch{};            // of the newest assignment
  Offset start_offset{};    // where this accounting began
  Offset committed_next{};  // first offset not committed
  Accounting accounting{};
  friend bool operator==(const GroupPosition&, const GroupPosition&) = default;
};

// The state a source keeps in the log, in the same entry as the last records it stands for.
struct SourceState {
  std::string connector{};          // the source's name, ≤ kSourceNameMax bytes
  std::uint32_t state_version = 0;  // of the opaque bytes
  std::string writer_version{};     // plugin version that wrote them, ≤ kWriterVersionMax bytes
  std::uint64_t sequence = 0;       // strictly increasing per source; the highest one wins at start
  Accounting accounting{};          // of the source: `delivered` counts records appended
  std::uint64_t in = 0;             // records polled
  ByteVector bytes{};               // opaque, ≤ kSourceStateBytesMax
  friend bool operator==(const SourceState&, const SourceState&) = default;
};

// What came of splits that are forgotten.
struct ForgottenSplits {
  std::uint64_t in = 0;
  Accounting accounting{};
  friend bool operator==(const ForgottenSplits&, const ForgottenSplits&) = default;
};

// A source's tenure: every append that carries state names its epoch, and an older one is fenced.
struct SourcePosition {
  Epoch epoch{};
  std::optional<SourceState> state{};  // the newest in this partition
  ForgottenSplits forgotten{};         // of a connector: its splits'
  friend bool operator==(const SourcePosition&, const SourcePosition&) = default;
};

}  // namespace sluice::partition
