// SPDX-License-Identifier: Apache-2.0
#include "core/backup/record_tail.hpp"

#include "core/entry/state_section.hpp"
#include "core/partition/aborted_ranges.hpp"
#include "core/partition/compacted_prefix.hpp"
#include "core/partition/op.hpp"

namespace sluice::backup {

Result<std::optional<entry::EntryDraft>> RecordTail::keep(const entry::EntryView& view) {
  const entry::EntryHeader& header = view.header();
  if (header.kind == entry::EntryKind::kPartitionOp || header.kind == entry::EntryKind::kTransactionEnd) {
    // The backup holds the original records of a compaction that ends after the positions.
    if (is_op(view.body(), partition::CompactionOp::kBlock) || is_op(view.body(), partition::CompactionOp::kPublish)) return std::nullopt;
    // Without its block, an aborted range stays in the state.
    if (partition::is_aborted_block(view.body())) return std::nullopt;
    SLUICE_TRY(partition::PartitionOp op, partition::decode_op(view.body()));
    if (partition::transaction_of(op) != nullptr) {
      if (auto* end = std::get_if<partition::EndTransaction>(&op); end != nullptr && end->decision >= decisions_end_) end->commits = false;
      SLUICE_TRY(entry::EntryDraft kept, entry::EntryDraft::operation(header.kind, encode(op)));
      return kept;
    }
    // Later states of this source belong to an epoch that the backup does not have.
    if (const auto* begin = std::get_if<partition::BeginSource>(&op))
      settled_sources_.erase(std::string(partition::key_of(begin->connector)));
    // The state of a later batch may be a patch to this one. The copy has no request number, because its neighbours are left out.
    const auto* stored = std::get_if<partition::StateEnvelope>(&op);
    if (stored == nullptr || !settled_sources_.contains(partition::key_of(stored->state.connector))) return std::nullopt;
    SLUICE_TRY(entry::EntryDraft state, entry::EntryDraft::operation(header.kind, view.body()));
    return state;
  }
  const Bytes state = view.body().subspan(header.messages_bytes);
  if (header.kind != entry::EntryKind::kMessages || state.empty()) return entry::EntryDraft::copy_of(view);
  SLUICE_TRY(const partition::StateEnvelope envelope, partition::decode_envelope(state));
  if (settled_sources_.contains(partition::key_of(envelope.state.connector))) return entry::EntryDraft::copy_of(view);
  SLUICE_TRY(entry::EntryDraft records, entry::copy_without_state(view));
  return records;
}

}  // namespace sluice::backup
