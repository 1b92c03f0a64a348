// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "tests/unit/core/entry/random_blocks.hpp"

namespace sluice::entry {

// As RandomBlock. A mixed block interleaves such blocks and tombstones.
struct AnyRandomBlock {
  AnyRandomBlock(SeededRandom& random, std::uint32_t rows, bool is_mixed) {
    if (!is_mixed) {
      RandomBlock made(random, rows);
      first_id = made.first_id;
      bytes = std::move(made.bytes);
      records = std::move(made.records);
      return;
    }
    first_id = random.next_u128();
    blocks::MixedBuilder mixed;
    std::vector<std::vector<std::uint32_t>> parts;  // the rows of each
    std::vector<std::int64_t> times(rows);
    for (std::uint32_t row = 0; row < rows; ++row) {
      const auto part = static_cast<std::uint8_t>(random.below(parts.size() + 1));
      if (part == parts.size()) parts.emplace_back();
      parts[part].push_back(row);
      times[row] = static_cast<std::int64_t>(random.next());
      mixed.add_row(part, times[row]);
    }
    records.resize(rows);
    for (const std::vector<std::uint32_t>& part : parts) {
      const RandomBlock made(random, static_cast<std::uint32_t>(part.size()));
      const bool has_tombstones = made.parsed().shape().payload.empty() && random.below(4) != 0;
      mixed.add_part(made.bytes, has_tombstones);
      for (std::size_t i = 0; i < part.size(); ++i) {
        RecordView record = decode_message(as_bytes(made.records[i])).value().record;
        record.id = {first_id.low + part[i], first_id.high};
        record.origin_timestamp = TimestampUs(times[part[i]]);
        if (has_tombstones) record.payload.reset();
        records[part[i]] = record_text(record);
      }
    }
    bytes = mixed.finish();
  }

  [[nodiscard]] blocks::Block parsed() const { return blocks::Block::parse(bytes).value(); }

  U128 first_id;
  std::string bytes;
  std::vector<std::string> records;
};

}  // namespace sluice::entry
