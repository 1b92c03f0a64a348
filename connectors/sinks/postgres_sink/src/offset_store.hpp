// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include <sluice/change_event.hpp>
#include <sluice/record.hpp>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// How much of one partition the database contains.
struct Progress {
  std::uint64_t next_offset = 0;
  AppliedChanges applied = {};
};

// The offsets table, with one row per connector and partition.
class OffsetStore {
 public:
  using Key = Connection::Parameters;

  OffsetStore(Connection& sql, std::string_view table) : sql_(sql), table_(quote(table)) {}

  [[nodiscard]] static Key key(std::string_view connector, const Assignment& part);
  // Throws unless the user can use the table or create it.
  void check();
  // Returns the stored offset. A partition without one starts at `committed_next`.
  [[nodiscard]] std::uint64_t resume(const Key& key, std::uint64_t committed_next);
  // Locks the row until the transaction ends. That serializes this instance with a deposed one, and with a commit still in flight.
  [[nodiscard]] Progress lock(const Key& key);
  void store(Key key, const Progress& progress);

 private:
  Connection& sql_;
  std::string table_;
};

}  // namespace sluice::postgres
