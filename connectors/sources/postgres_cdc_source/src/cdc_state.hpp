// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace sluice::postgres {

// Covers every transaction that commits before `lsn`, and the events up to `index` of the one that commits at `lsn`.
struct Position {
  std::uint64_t lsn = 0;
  std::uint64_t index = 0;

  friend auto operator<=>(const Position&, const Position&) = default;
};

struct CompletedSnapshot {
  std::uint64_t lsn = 0;
  std::string version = {};  // see Catalog::version
};

// The part of the state that rarely changes.
struct Capture {
  std::string slot = {};
  std::string system_id = {};
  std::string generation = {};  // random; positions are comparable only within one generation
  std::uint64_t last_snapshot_lsn = 0;
  std::map<std::string, CompletedSnapshot> snapshots = {};  // by table id
};

struct CdcState {
  std::shared_ptr<const Capture> capture;  // null before the first start
  Position position;

  // Replaces `capture` with a copy and returns it for editing. Queued events keep the old one.
  Capture& edit();
  [[nodiscard]] std::string encode() const;
  // Throws FatalError.
  [[nodiscard]] static CdcState decode(std::string_view text);
};

[[nodiscard]] std::string format_lsn(std::uint64_t lsn);

}  // namespace sluice::postgres
