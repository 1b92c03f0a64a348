// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "binlog/compression.hpp"
#include "binlog/gtid.hpp"
#include "binlog/table_map.hpp"

namespace sluice::mysql_cdc {

struct OtherEvent {};
// The first event of a file.
struct FormatEvent {};
// A rotation or a heartbeat.
struct LocationEvent {
  std::string_view file;
  std::uint64_t offset = 0;
};
// Begins a transaction.
struct GtidEvent {
  Gtid gtid = {};
  std::int64_t commit_time_us = 0;
  bool opens = false;    // MariaDB: it stands for BEGIN
  bool is_xa = false;    // MariaDB: it stands for XA START
  bool is_void = false;  // MariaDB: the statement is an ALTER that has only started, or was rolled back
};
struct QueryEvent {
  std::string_view database = {};
  std::string_view text = {};
  std::uint64_t thread = 0;
  std::uint64_t sql_mode = 0;
  std::uint64_t collation = 0;  // of `text`; 0 if unknown
  // MySQL: those of every table that it used, also through triggers, views and functions. Empty if they are unknown.
  std::vector<std::string_view> databases = {};
  bool failed = false;
  bool may_be_temporary = false;  // its table may be a temporary one
  std::uint32_t time = 0;         // when the statement started
};
struct RowsEvent {
  char operation = 'c';  // c, u or d
  std::uint64_t table = 0;
  bool checks_foreign_keys = true;
  bool full_images = true;
  std::uint64_t columns = 0;
  std::string_view rows = {};
};
struct CommitEvent {};
struct PrepareEvent {
  bool commits = false;  // XA COMMIT ... ONE PHASE
};
// The server could not log some changes.
struct IncidentEvent {};

struct BinlogEvent {
  using Content = std::variant<OtherEvent, FormatEvent, LocationEvent, GtidEvent, QueryEvent, TableMapHeader, RowsEvent, CommitEvent,
                               PrepareEvent, IncidentEvent>;

  std::uint32_t time = 0;
  std::uint32_t server_id = 0;
  // Offsets in the file, modulo 4 GiB. Both are 0 if the server gave none.
  std::uint32_t start = 0;
  std::uint32_t end = 0;
  Content content = {};
};

// Verifies, decompresses and parses the events of one connection. Throws Undecodable, also for an unknown event that is not marked as
// ignorable.
class EventDecoder {
 public:
  // `bytes` is one event. It must stay valid until `next` returns nothing.
  void feed(std::string_view bytes) { input_ = bytes; }
  // The result is valid until the next call.
  [[nodiscard]] std::optional<BinlogEvent> next();

 private:
  [[nodiscard]] BinlogEvent decode(std::string_view bytes);
  [[nodiscard]] BinlogEvent::Content parse(std::uint8_t code, std::string_view body, const BinlogEvent& header, bool ignorable);

  std::optional<std::string_view> input_;
  bool has_checksums_ = false;
  bool in_payload_ = false;
  PayloadReader payload_;
  std::string inner_event_;
  std::string inflated_;
};

}  // namespace sluice::mysql_cdc
