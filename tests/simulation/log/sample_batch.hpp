// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <optional>
#include <string>

#include "core/base/checksum.hpp"
#include "core/base/random.hpp"
#include "core/entry/batch.hpp"

namespace sluice::sim {

// Returns a batch that `text` determines, with one of the three codecs. Each record takes about text.size() stored bytes with any codec,
// so scenarios can plan their segment rolls.
inline entry::EntryDraft sample_batch(std::string text, std::uint32_t records = 1, std::optional<Bytes> state = std::nullopt) {
  constexpr std::array kCodecs{entry::Codec::kNone, entry::Codec::kLz4, entry::Codec::kZstd};
  SeededRandom random(xxh3_64(as_bytes(text)));
  const entry::Codec codec = kCodecs.at(random.next() % kCodecs.size());
  const std::string compressible(entry::kCompressBytesMin + text.size() / 4, 'k');
  entry::BatchBuilder builder;
  for (std::uint32_t i = 0; i < records; ++i) {
    RecordView record;
    record.id = random.next_u128();
    if (codec != entry::Codec::kNone) {
      record.key = as_bytes(compressible);
      for (std::size_t at = 0; at + 8 <= text.size(); at += 8) store_le(reinterpret_cast<std::byte*>(&text[at]), random.next());
    }
    record.payload = as_bytes(text);
    const auto added = builder.add(record);
    SLUICE_ASSERT(added.has_value(), "{}", added.error().to_string());
  }
  entry::EntryDraft draft = std::move(builder).finish(state, codec).value();
  SLUICE_ASSERT(draft.header().codec == codec);
  return draft;
}

}  // namespace sluice::sim
