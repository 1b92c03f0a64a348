// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace sluice::changes {

// What the daemon stores about the tables of one mirror sink.
struct TableMemory {
  // The recent requests for one table's snapshot.
  struct Requests {
    std::string cause{};             // of the last one; empty if it failed, or once the table was whole
    std::int64_t count = 0;          // of those that the source accepted
    std::int64_t failures = 0;       // since the last accepted one
    std::chrono::seconds last_at{};  // since the epoch
    friend bool operator==(const Requests&, const Requests&) = default;
  };

  // The target may have tables that the sink does not list: an older release ran the sink, or it skipped the log on purpose.
  bool is_inherited = false;
  // By source: unlisted tables that raise no warning. A table leaves the set once the sink lists it.
  std::map<std::string, std::set<std::string>> never_listed{};
  std::map<std::string, std::map<std::string, Requests>> requests{};  // by source and table

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static TableMemory decode(std::string_view text);
  friend bool operator==(const TableMemory&, const TableMemory&) = default;
};

}  // namespace sluice::changes
