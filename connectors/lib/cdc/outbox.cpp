// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/outbox.hpp"

#include <sluice/blocks/expander.hpp>

namespace sluice::cdc {

std::vector<Event> Event::expand() const {
  const blocks::Block block = blocks::Block::parse(payload.value()).value();
  blocks::Expander expander(block);
  std::vector<Event> rows(block.rows(), {.destination = destination, .timestamp_us = block.shape().origin_timestamp_us, .format = format});
  for (Event& row : rows) {
    expander.next();
    row.key = expander.key();
    row.payload = expander.payload();
  }
  return rows;
}

}  // namespace sluice::cdc
