// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/dead_letters/dead_letter_edits.hpp"

#include <fmt/format.h>

#include "runtime/pipeline/dead_letters/source_retry.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::size_t kEditsMax = 10'000;  // each edit rewrites all marks

}  // namespace

std::set<Offset> decode_replaced(const std::optional<client::SourceState>& state) {
  std::set<Offset> offsets;
  if (!state) return offsets;
  ByteReader reader(state->bytes);
  while (const auto offset = reader.get<std::uint64_t>()) offsets.emplace(*offset);
  return offsets;
}

Result<std::set<Offset>> replaced_dead_letters(const store::Store& store, client::PartitionRef partition) {
  SLUICE_TRY(const auto state, store.states.source_state(partition, kEditsSource));
  return decode_replaced(state);
}

Result<Offset> replace_dead_letter(const store::Store& store, const client::PartitionInfo& partition, Offset offset,
                                   const DeadLetter& original, const RecordView& record) {
  if (const std::string_view why = original.reason.from_sink ? "" : why_not_retriable(original); !why.empty())
    return fail(Errc::kNotRedrivable, fmt::format("the dead letter at offset {} cannot be edited: {}", offset, why));
  if (!original.cuts.empty())
    return fail(Errc::kNotRedrivable, fmt::format("the dead letter at offset {} was truncated and cannot be edited", offset));
  DeadLetterReason reason = original.reason;
  reason.replaces = offset;
  const Record letter = encode_dead_letter(record, reason);
  SLUICE_TRY(const DeadLetter encoded, decode_dead_letter(letter.view()));
  if (!encoded.cuts.empty())
    return fail(sluice::Errc::kLimit, "the edited record and its failure reason exceed the record size or header limit");

  SLUICE_TRY(const auto begun, store.states.begin_source(partition.ref, {kEditsSource}));
  std::set<Offset> replaced = decode_replaced(begun.state);
  replaced.erase(replaced.begin(), replaced.lower_bound(partition.first_offset));
  if (!replaced.insert(offset).second)
    return fail(Errc::kNotRedrivable, fmt::format("the dead letter at offset {} was already edited; edit its replacement", offset));
  if (replaced.size() > kEditsMax)
    return fail(sluice::Errc::kLimit, fmt::format("{} dead letters are already edited; retry and purge them first", kEditsMax));
  client::SourceState state{.connector = kEditsSource, .state_version = 1, .sequence = begun.state ? begun.state->sequence + 1 : 1};
  ByteWriter writer(state.bytes);
  for (const Offset marked : replaced) writer.put(marked.value());

  client::AppendBatch batch;
  SLUICE_CHECK(batch.add(letter.view()));
  SLUICE_CHECK(batch.set_state(std::move(state), begun.epoch));
  SLUICE_TRY(const auto appended, store.writer.append(partition.ref, std::move(batch)));
  return appended.base_offset;
}

}  // namespace sluice::pipeline
