// SPDX-License-Identifier: Apache-2.0
// Random row blocks, with the records that they stand for. The records are written without the expander.
#pragma once

#include <cstdlib>
#include <iostream>

#include <fmt/format.h>
#include <sluice/blocks/builder.hpp>
#include <sluice/json_document.hpp>

#include "core/base/random.hpp"
#include "core/entry/row_blocks.hpp"
#include "tests/support/typed_cells.hpp"

namespace sluice::entry {

inline SeededRandom block_test_random() {
  const char* const given = std::getenv("SLUICE_TEST_SEED");
  const std::uint64_t seed = given != nullptr ? std::stoull(given) : system_random().next();
  std::cout << "SLUICE_TEST_SEED=" << seed << "\n";
  return SeededRandom(seed);
}

// Every field of the record.
inline std::string record_text(const RecordView& record) {
  ByteVector frame;
  SLUICE_ASSERT(append_message(frame, record, {0, static_cast<std::uint64_t>(record.origin_timestamp.value())}).has_value());
  return std::string(as_text(frame));
}

class RandomBlock {
 public:
  RandomBlock(SeededRandom& random, std::uint32_t rows, bool is_typed = false) : first_id(random.next_u128()), random_(random) {
    shape_.columns.resize(1 + random.below(5));
    for (std::string& name : shape_.columns) name = text(6);
    encodings_.resize(shape_.columns.size());
    for (blocks::Encoding& encoding : encodings_)
      encoding = static_cast<blocks::Encoding>(is_typed ? random.below(blocks::kTypedEncodings + 1) : 0);
    if (random.below(2) == 0) shape_.key = pattern();
    shape_.payload = pattern();
    for (auto left = random.below(3); left > 0; --left) shape_.headers.push_back({fmt::format("h{}", random.below(2)), pattern()});
    shape_.origin_timestamp_us = static_cast<std::int64_t>(random.next());
    shape_.format = static_cast<std::uint16_t>(random.below(3));
    blocks::Builder builder;
    builder.reset(shape_);
    for (std::uint32_t row = 0; row < rows; ++row) {
      builder.add(0, blocks::CellKind::kBare, "an unfinished row");
      builder.truncate(row);
      add_row(builder);
    }
    builder.finish(bytes);
  }

  [[nodiscard]] blocks::Block parsed() const { return blocks::Block::parse(bytes).value(); }

  U128 first_id;
  std::string bytes;
  std::vector<std::string> records;                             // as record_text()
  std::vector<std::pair<blocks::CellKind, std::string>> cells;  // as text, row by row

 private:
  std::string text(std::uint64_t size_max) {
    std::string out(random_.below(size_max), 'a');
    if (random_.below(3) == 0) {
      for (char& c : out) c = static_cast<char>(random_.next());
    }
    return out;
  }

  blocks::Pattern pattern() {
    blocks::Pattern pieces;
    for (auto left = random_.below(4); left > 0; --left) {
      const std::array choices{blocks::Piece::literal(text(20)), blocks::Piece::cell(random_.below(shape_.columns.size())),
                               blocks::Piece::counter(random_.below(2) == 0 ? random_.below(100) : INT64_MAX - random_.below(100),
                                                      static_cast<std::uint8_t>(1 + random_.below(3)))};
      pieces.push_back(choices.at(random_.below(choices.size())));
    }
    if (random_.below(3) == 0) pieces.push_back(blocks::Piece::row(1 + random_.below(shape_.columns.size())));
    return pieces;
  }

  [[nodiscard]] std::string expected(const blocks::Pattern& pieces, const std::vector<std::string>& values) const {
    std::string out;
    for (const blocks::Piece& piece : pieces) {
      out += piece.text;
      if (piece.kind == blocks::Piece::Kind::kCell) out += values[piece.number];
      if (piece.kind == blocks::Piece::Kind::kCounter) out += std::to_string(piece.number + piece.step * records.size());
      if (piece.kind != blocks::Piece::Kind::kRow) continue;
      for (std::size_t i = 0; i < piece.number; ++i) {
        append_json_string(shape_.columns[i], out += i == 0 ? '{' : ',');
        out.append(":").append(values[i]);
      }
      out += '}';
    }
    return out;
  }

  void add_row(blocks::Builder& builder) {
    std::vector<std::string> values;
    for (std::size_t column = 0; column < shape_.columns.size(); ++column) {
      auto kind = static_cast<blocks::CellKind>(random_.below(3));
      const std::uint64_t size_max = random_.below(1000) == 0 ? 30'000 : 10 + 20 * column;  // all three sizes of a tag
      std::string cell = kind == blocks::CellKind::kNull ? "" : text(size_max);
      if (encodings_[column] != blocks::Encoding::kText && kind != blocks::CellKind::kNull && random_.below(20) > 0) {
        const std::string typed = blocks::random_typed_cell(encodings_[column], [this] { return random_.next(); });
        builder.add_typed(column, encodings_[column], typed);
        std::string buffer;
        const blocks::Cell printed = blocks::text_cell(encodings_[column], typed, buffer);
        kind = printed.kind;
        cell = printed.text;
      } else {
        builder.add(column, kind, cell);
      }
      cells.emplace_back(kind, cell);
      values.emplace_back(kind == blocks::CellKind::kNull ? "null" : "");
      if (kind == blocks::CellKind::kBare) values.back() = cell;
      if (kind == blocks::CellKind::kQuoted) append_json_string(cell, values.back());
    }
    builder.end_row();
    const std::string key = expected(shape_.key.value_or(blocks::Pattern()), values);
    const std::string payload = expected(shape_.payload, values);
    Headers headers;
    for (const auto& header : shape_.headers) SLUICE_ASSERT(headers.add(header.name, as_bytes(expected(header.value, values))).has_value());
    records.push_back(record_text({.id = {first_id.low + records.size(), first_id.high},
                                   .key = shape_.key ? std::optional(as_bytes(key)) : std::nullopt,
                                   .payload = as_bytes(payload),
                                   .origin_timestamp = TimestampUs(shape_.origin_timestamp_us),
                                   .headers = headers.view(),
                                   .format = shape_.format}));
  }

  SeededRandom& random_;
  blocks::Template shape_;
  std::vector<blocks::Encoding> encodings_;
};

}  // namespace sluice::entry
