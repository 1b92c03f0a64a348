// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

namespace sluice::sql {

// A partition, whatever its incarnation.
struct OrderedPartition {
  std::string topic = {};  // stream/topic
  std::uint32_t number = 0;

  [[nodiscard]] std::string name() const { return topic + '/' + std::to_string(number); }
};

// Keeps one note for each partition with rejected records, in the transaction of the rows. A note is an encoded UpsertOrder.
class OrderStore {
 public:
  virtual ~OrderStore() = default;

  // For the transaction's own partition. It runs no statement.
  [[nodiscard]] virtual bool has_note(const OrderedPartition& partition) const = 0;
  // Excludes the note's other writers until the transaction ends. Without a note, it returns a text that UpsertOrder reads as empty.
  [[nodiscard]] virtual std::string lock_note(const OrderedPartition& partition) = 0;
  // The note is locked.
  virtual void update_note(const OrderedPartition& partition, const std::string& note) = 0;
};

}  // namespace sluice::sql
