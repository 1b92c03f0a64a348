// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>
#include <variant>
#include <vector>

#include "connectors/lib/cdc/cell.hpp"

// Decodes the streaming replication protocol and version 1 of pgoutput. All views point into the input.
namespace sluice::postgres::pgoutput {

using cdc::Cell, cdc::Tuple;

struct Ignored {};
struct Keepalive {
  std::uint64_t sent_lsn = 0;
  bool reply_requested = false;
};
struct Begin {
  std::uint64_t commit_lsn = 0;
  std::int64_t commit_time_us = 0;  // since the Unix epoch
  std::uint32_t xid = 0;
};
struct Commit {
  std::uint64_t end_lsn = 0;
};
struct Relation {
  struct Column {
    bool identity = false;
    std::string_view name;
    std::uint32_t type = 0;
    std::int32_t modifier = 0;
  };
  std::uint32_t oid = 0;
  std::string_view schema;
  std::string_view name;
  bool full_identity = false;
  std::vector<Column> columns = {};
};
struct Change {
  enum class Kind : std::uint8_t { kInsert, kUpdate, kDelete };
  enum class Old : std::uint8_t { kNone, kKey, kRow };
  Kind kind = Kind::kInsert;
  std::uint64_t lsn = 0;
  std::uint32_t relation = 0;
  Old old = Old::kNone;  // how much of `before` the server sent
  Tuple before = {};
  Tuple after = {};
};
struct Truncate {
  std::uint64_t lsn = 0;
  std::vector<std::uint32_t> relations = {};
};
using Message = std::variant<Ignored, Keepalive, Begin, Commit, Relation, Change, Truncate>;

inline constexpr std::uint64_t kPostgresEpochUs = 946'684'800'000'000;

// Decodes one CopyData message. Throws ConnectorError if it is malformed.
[[nodiscard]] Message decode(std::string_view bytes);
[[noreturn]] void malformed(std::string_view reason);

}  // namespace sluice::postgres::pgoutput
