// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include <sluice/change_event.hpp>

#include "connection.hpp"

namespace sluice::mysql_sink {

// How much of one partition the database contains.
struct Progress {
  std::uint64_t next_offset = 0;
  AppliedChanges applied = {};
};

// One partition's row in the offsets table.
class OffsetRow {
 public:
  // Creates the table and the row if they are missing. A new row starts at the daemon's committed offset.
  OffsetRow(Connection& sql, std::string_view table, std::string_view connector, const Assignment& part);

  // Locks the row until the transaction ends. That serializes this instance with a deposed one, and with a commit still in flight.
  [[nodiscard]] Progress lock(Connection& sql) const;
  // Stores the progress and commits the transaction.
  void commit(Connection& sql, const Progress& progress);
  [[nodiscard]] std::uint64_t committed() const { return committed_; }

 private:
  std::string table_;
  std::string topic_;
  std::string where_;
  std::uint64_t committed_ = 0;
};

}  // namespace sluice::mysql_sink
