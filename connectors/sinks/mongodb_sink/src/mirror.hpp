// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include <sluice/change_event.hpp>

#include <sluice/change/encoding_check.hpp>
#include "bulk_writer.hpp"
#include "trackers.hpp"

namespace sluice::mongodb_sink {

// Applies the change events of one batch, without transactions.
//
// Most events can be replayed. Those that depend on a stored document cannot: an update or delete without a key, and a key change that
// lacks a TOAST value. For these, the partition's checkpoint first stores that document, so that a retry uses the same one. Afterwards it
// stores the event's source position, and no event up to there is applied again.
class Mirror {
 public:
  Mirror(const Settings& settings, const Context& context, const Batch& batch, Client& client, Collections& collections,
         BulkWriter& writer);

  void apply(const Record& record);
  // The record is dead-lettered or retried. Call it last.
  void note_failure(const Record& record, const Outcome& failure);
  // Stores the highest source position so far, with which a later batch detects a failover.
  void save_positions();

 private:
  void ignore_truncate(const Record& record, const ChangeEvent& event);
  void truncate(const Record& record, const ChangeEvent& event);
  void check_retry(const ChangeEvent& event) const;
  void select_collection(const Record& record, const ChangeEvent& event);
  [[nodiscard]] std::string event_id(const Record& record, const ChangeEvent& event) const;
  void change_key(const Record& record, const ChangeEvent& event);
  void change_keyless_row(const Record& record, const ChangeEvent& event);
  [[nodiscard]] Document pin_old_document(const std::string& event, const Document& filter);
  void finish_pinned_event();
  void save_checkpoint(const AppliedChanges& applied, const Document& pinned);

  const Settings& settings_;
  const Context& context_;
  const Batch& batch_;
  Client& client_;
  Collections& collections_;
  BulkWriter& writer_;
  Trackers trackers_;
  cdc::TopicTracker tracker_;
  cdc::EncodingCheck encoding_{context_};
  ChangeEventReader reader_{"mongodb.record"};
  const Collection* collection_ = nullptr;
  DatePaths dates_;
  Document checkpoint_id_;
  Document checkpoint_;  // as at the start of the batch
  AppliedChanges applied_;
  AppliedChanges applied_before_;  // without the current event
};

}  // namespace sluice::mongodb_sink
