// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "binlog/bytes.hpp"
#include "binlog/table_map.hpp"
#include "connectors/lib/cdc/cell.hpp"

namespace sluice::mysql_cdc {

// The values of one row as a SELECT prints them, with these exceptions, which follow PostgreSQL: bytes are \x00ff, bits are 0101, and a
// TIMESTAMP that is not zero ends with +00.
class Row {
 public:
  void clear() {
    text_.clear();
    ends_.clear();
  }
  // Append a value to the buffer, and then call end_value.
  [[nodiscard]] std::string& buffer() { return text_; }
  void end_value(bool is_null = false) { ends_.push_back((2 * text_.size()) + (is_null ? 1 : 0)); }
  void assign(const cdc::Tuple& values);

  [[nodiscard]] cdc::Cell operator[](std::size_t index) const;
  // Points `values` into the row.
  void read(cdc::Tuple& values) const;
  [[nodiscard]] std::size_t bytes() const { return text_.size() + (ends_.size() * sizeof(std::size_t)); }

 private:
  std::string text_;
  std::vector<std::size_t> ends_;  // doubled, plus 1 for NULL
};

// Reads one full row image. Throws Undecodable.
void decode_row(const TableMap& table, ByteReader& in, Row& row);

}  // namespace sluice::mysql_cdc
