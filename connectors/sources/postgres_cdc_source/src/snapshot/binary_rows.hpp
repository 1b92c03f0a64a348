// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <sluice/blocks/block.hpp>

#include "connectors/lib/cdc/cell.hpp"

namespace sluice::postgres {

// Decodes the messages of one binary COPY TO.
class BinaryRows {
 public:
  // Whether the type's binary format contains its text.
  [[nodiscard]] static bool is_sent_as_text(std::uint32_t type);

  // Each type must have a blocks::Encoding, or be sent as text.
  explicit BinaryRows(const std::vector<std::uint32_t>& types);

  // Returns false if the message has no row. The cells point into the message, or are valid until the next call. A value that cannot be a
  // typed cell becomes text. Throws ConnectorError if the message is malformed.
  [[nodiscard]] bool decode(std::string_view message, cdc::Tuple& row);

 private:
  struct Field {
    blocks::Encoding encoding;
    bool is_jsonb;
    std::string printed = {};

    void decode(std::string_view bytes, cdc::Cell& cell);
  };

  std::vector<Field> fields_;
  bool expects_header_ = true;
};

}  // namespace sluice::postgres
