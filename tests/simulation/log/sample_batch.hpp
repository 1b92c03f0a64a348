// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <optional>
#include <string>

#include <sluice/blocks/builder.hpp>
#include <sluice/blocks/mixed.hpp>

#include "core/base/checksum.hpp"
#include "core/base/random.hpp"
#include "core/entry/batch.hpp"

namespace sluice::sim {

// Adds a record as a row block of its own. The block is mixed for a tombstone or an odd id.
inline Result<void> add_as_block(entry::BatchBuilder& batch, const RecordView& record) {
  blocks::Template shape{.columns = {""}, .payload = {blocks::Piece::cell(0)}, .origin_timestamp_us = record.origin_timestamp.value()};
  if (record.key) shape.key = blocks::Pattern{blocks::Piece::literal(as_text(*record.key))};
  if (!record.payload) shape.payload.clear();
  blocks::Builder builder;
  builder.reset(std::move(shape));
  builder.add(0, blocks::CellKind::kBare, as_text(record.payload.value_or(Bytes())));
  builder.end_row();
  std::string bytes;
  builder.finish(bytes);
  if (!record.payload || record.id.low % 2 == 1) {
    blocks::MixedBuilder mixed;
    mixed.add_row(0, record.origin_timestamp.value());
    mixed.add_part(bytes, !record.payload);
    bytes = mixed.finish();
  }
  return batch.add_block(blocks::Block::parse(bytes).value(), record.id);
}

// Returns a batch that `text` determines, with one of the three codecs. Each record takes about text.size() stored bytes with any codec,
// so scenarios can plan their segment rolls.
inline entry::EntryDraft sample_batch(std::string text, std::uint32_t records = 1, std::optional<Bytes> state = std::nullopt) {
  constexpr std::array kCodecs{entry::Codec::kNone, entry::Codec::kLz4, entry::Codec::kZstd};
  SeededRandom random(xxh3_64(as_bytes(text)));
  const entry::Codec codec = kCodecs.at(random.next() % kCodecs.size());
  const std::string compressible(entry::kCompressBytesMin + text.size() / 4, 'k');
  const bool as_blocks = random.below(3) == 0;
  entry::BatchBuilder builder;
  for (std::uint32_t i = 0; i < records; ++i) {
    RecordView record;
    record.id = random.next_u128();
    if (codec != entry::Codec::kNone) {
      record.key = as_bytes(compressible);
      for (std::size_t at = 0; at + 8 <= text.size(); at += 8) store_le(reinterpret_cast<std::byte*>(&text[at]), random.next());
    }
    record.payload = as_bytes(text);
    const auto added = as_blocks ? add_as_block(builder, record) : builder.add(record);
    SLUICE_ASSERT(added.has_value(), "{}", added.error().to_string());
  }
  entry::EntryDraft draft = std::move(builder).finish(state, codec).value();
  SLUICE_ASSERT(draft.header().codec == codec);
  return draft;
}

}  // namespace sluice::sim
