// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>

#include <sluice/blocks/block.hpp>
#include <sluice/json_writer.hpp>

namespace sluice::cdc {

// Writes the pattern of a row block: JSON with holes in place of the values that differ between rows.
class JsonPattern {
 public:
  JsonPattern() = default;
  JsonPattern(const JsonPattern&) = delete;
  JsonPattern& operator=(const JsonPattern&) = delete;

  // Takes the constant parts.
  [[nodiscard]] JsonWriter& json() { return json_; }
  // Makes `piece` the next value.
  void hole(blocks::Piece piece) {
    json_.next_value();
    end_literal();
    pattern_.push_back(std::move(piece));
  }
  // Call once, after the JSON is complete.
  [[nodiscard]] blocks::Pattern finish() {
    end_literal();
    return std::move(pattern_);
  }

 private:
  void end_literal() {
    pattern_.push_back(blocks::Piece::literal(literal_));
    literal_.clear();
  }

  blocks::Pattern pattern_;
  std::string literal_;
  JsonWriter json_{literal_, JsonWriter::Text::kUnchecked};
};

}  // namespace sluice::cdc
