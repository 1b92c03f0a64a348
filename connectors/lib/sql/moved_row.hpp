// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include <sluice/record.hpp>
#include <sluice/sink.hpp>

namespace sluice::sql {

// Debezium reports a key change as a delete and an insert. If the insert lacks unchanged TOAST values, the delete would lose them.
// This class makes one update of the two, if they are neighbours in a batch.
class MovedRow {
 public:
  // Returns batch[index], or the update. In that case it advances `index` to the insert. The result is valid until the next call.
  [[nodiscard]] Record next(const Batch& batch, std::uint32_t& index, std::uint32_t end);

 private:
  sluice_record abi_{};
  std::vector<sluice_header> headers_;
};

}  // namespace sluice::sql
