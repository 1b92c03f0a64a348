// SPDX-License-Identifier: Apache-2.0
// A packed change is an event that waits in the outbox as cells. It becomes a row of a mixed block or a record only when it is sent.
#pragma once

#include <map>

#include <sluice/blocks/block.hpp>

#include "connectors/lib/cdc/envelope.hpp"
#include "connectors/lib/cdc/row_json.hpp"

namespace sluice::cdc {

// The key and payload of the changes that differ only in their values.
struct ChangeShape {
  blocks::Template patterns;
  std::size_t fixed_bytes = 0;  // bounds the patterns, both stored and expanded
};

// A byte of a cell can need an escape of six bytes, in both the key and the payload.
inline constexpr std::size_t kPackedGrowthMax = 12;

// Replaces `cells` with views of a packed change's payload.
void unpack_cells(std::string_view packed, std::vector<blocks::Cell>& cells);

// Packs the streamed changes of one table, in Sluice's own envelope.
class ChangePacker {
 public:
  // Returns an event without a destination, or nothing if the change is too large or unusual.
  [[nodiscard]] std::optional<Event> pack(const RowJson& format, const Change& change);

 private:
  std::map<std::string, std::shared_ptr<const ChangeShape>> shapes_;
  std::string shape_id_;
};

}  // namespace sluice::cdc
