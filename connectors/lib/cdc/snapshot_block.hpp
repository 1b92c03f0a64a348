// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/blocks/builder.hpp>

#include "connectors/lib/cdc/outbox.hpp"
#include "connectors/lib/cdc/row_json.hpp"

namespace sluice::cdc {

// Collects consecutive snapshot rows of one table as a row block. The block expands to the values and keys that RowJson writes.
class SnapshotBlock {
 public:
  struct Limits {
    std::uint32_t rows = 0;
    std::uint64_t bytes = 0;
    std::uint64_t spare_record_bytes = 0;  // by which a record may exceed that of a row of nulls
    bool checks_text = true;
  };

  // Starts an empty block. The events have the destination and time of `model`.
  void begin(const RowJson& format, const Event& model, blocks::Pattern payload, const Limits& limits);
  // Returns false, and adds nothing, if the row must be a record: it may be too large, lacks a value or has invalid text.
  [[nodiscard]] bool add(const Tuple& row);
  // Returns the block, which must have a row, and becomes empty.
  [[nodiscard]] Event finish();

  [[nodiscard]] bool empty() const { return builder_.rows() == 0; }
  [[nodiscard]] bool is_full() const;

 private:
  [[nodiscard]] bool add_value(std::size_t column, std::string_view text);

  blocks::Builder builder_;
  std::shared_ptr<const Destination> destination_;
  std::vector<ColumnType> types_;
  Limits limits_;
  std::size_t row_text_bytes_max_ = 0;
  std::string timestamp_;
};

}  // namespace sluice::cdc
