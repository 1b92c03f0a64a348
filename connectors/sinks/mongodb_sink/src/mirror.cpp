// SPDX-License-Identifier: Apache-2.0
#include "mirror.hpp"

#include <fmt/format.h>

#include <set>

#include <sluice/change/table_info.hpp>

namespace sluice::mongodb_sink {
namespace {

// Names and values are literals. An array turns a missing field into null: older documents lack the columns that were added since.
Document same_fields(std::span<const JsonValue> fields, const DatePaths& dates) {
  if (fields.empty()) reject_record("the event has no column that identifies the old row");
  Document stored;
  Document wanted;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    stored.add(std::to_string(i), single("$getField", single("$literal", fields[i].key())));
    Document literal;
    literal.add("$literal", fields[i], dates.below(fields[i].key()));
    wanted.add(std::to_string(i), literal);
  }
  return single("$expr", Document(BCON_NEW("$eq", "[", BCON_ARRAY(stored.get()), BCON_ARRAY(wanted.get()), "]")));
}

}  // namespace

Mirror::Mirror(const Settings& settings, const Context& context, const Batch& batch, Client& client, Collections& collections,
               BulkWriter& writer)
    : settings_(settings),
      context_(context),
      batch_(batch),
      client_(client),
      collections_(collections),
      writer_(writer),
      trackers_(settings, context, client),
      tracker_(trackers_.load(cdc::TrackedLog::of(context, batch.abi()))),
      checkpoint_id_(single("_id", fmt::format("{}:{}/{}:{}", context.connector_key(), batch.stream(), batch.topic(), batch.partition()))) {
  if (auto stored = client_.find_one(settings_.checkpoint_collection, checkpoint_id_)) {
    checkpoint_ = *std::move(stored);
    try {
      applied_ = AppliedChanges::from_json(checkpoint_.text("applied"));
    } catch (const RecordError&) {
      throw ConnectorError("mongodb.server", fmt::format("the checkpoint {} is corrupt", checkpoint_.text("_id")));
    }
  }
}

void Mirror::apply(const Record& record) {
  // The tracker gets no event, because `applied_` decides which ones are repeats.
  (void)tracker_.admit(record, nullptr);
  trackers_.save(tracker_);
  if (tracker_.is_covered(record)) return;
  if (!record.is_redriven()) tracker_.follow_failover(record, applied_);
  applied_before_ = applied_;
  const ChangeEvent* const event = reader_.read(record, &applied_);
  if (event == nullptr) return;
  encoding_.check(record, *event);
  const bool is_new = tracker_.note_position(record, *event);
  trackers_.save(tracker_);
  select_collection(record, *event);
  if (record.is_redriven()) check_retry(*event);
  const bool truncates = event->operation == ChangeOperation::kTruncate;
  if (settings_.apply_truncates && !record.is_redriven()) {
    trackers_.claim(tracker_, collection_->name, tracker_.table_of(record, event), truncates);
  }
  if (truncates) {
    if (settings_.apply_truncates) {
      truncate(record, *event);
    } else if (is_new && !record.is_redriven()) {
      ignore_truncate(record, *event);
    }
  } else if (event->operation == ChangeOperation::kInsert) {
    writer_.add(*collection_, Action::kInsert, with_fields(single("_id", event_id(record, *event)), event->values, dates_));
  } else if (event->match_whole_row) {
    change_keyless_row(record, *event);
  } else if (event->operation == ChangeOperation::kDelete) {
    writer_.add(*collection_, Action::kDelete, id_of(event->match));
  } else if (event->changes_key) {
    change_key(record, *event);
  } else {
    if (event->is_partial && event->expect_new && event->source_columns.empty()) {
      tracker_.mark_incomplete(tracker_.table_of(record, event),
                               "a document lacks TOAST columns after a change of its primary key. REPLICA IDENTITY FULL prevents that");
      trackers_.save(tracker_);
    }
    const Action whole = event->expect_new ? Action::kInsert : Action::kReplace;
    writer_.add(*collection_, event->operation == ChangeOperation::kUpdate ? Action::kMerge : whole,
                with_fields(id_of(event->match), event->values, dates_));
  }
}

void Mirror::truncate(const Record& record, const ChangeEvent& event) {
  writer_.add(*collection_, Action::kDeleteAll, {});
  writer_.flush();
  tracker_.mark_emptied(tracker_.table_of(record, &event), record.offset());
  trackers_.save(tracker_);
}

void Mirror::ignore_truncate(const Record& record, const ChangeEvent& event) {
  const std::string table = tracker_.table_of(record, &event);
  // In a replay, the collection has the documents that followed the event.
  if (record.offset() < tracker_.emptied_until(table)) return;
  writer_.flush();
  if (client_.find_one(collection_->name, Document())) {
    tracker_.mark_incomplete(
        table, fmt::format("it was truncated or read again, but apply_truncates is off and {} has documents", collection_->name));
  } else {
    tracker_.mark_emptied(table, record.offset());
  }
  trackers_.save(tracker_);
}

void Mirror::save_positions() {
  tracker_.keep_positions();
  trackers_.save(tracker_);
}

void Mirror::note_failure(const Record& record, const Outcome& failure) {
  if (record.is_redriven()) return;
  std::string table = tracker_.table_of(record, nullptr);
  try {
    table = tracker_.table_of(record, reader_.read(record));
  } catch (const RecordError&) {  // NOLINT(bugprone-empty-catch): only the header can name the table
  }
  if (failure.outcome_class == OutcomeClass::kPermanent) {
    tracker_.mark_incomplete(table, "an event was rejected: " + failure.text);
  } else {
    tracker_.expect_retry(record, table);
  }
  trackers_.save(tracker_);
}

// Documents have no version, so the event's order among its document's changes is unknown.
void Mirror::check_retry(const ChangeEvent& event) const {
  if (event.operation == ChangeOperation::kTruncate) {
    if (settings_.apply_truncates) reject_record("a retried truncate event would delete newer documents");
    return;
  }
  context_.raise_condition({.code = "mongodb.retried_change",
                            .subject = collection_->name,
                            .text = "a retried dead letter may have replaced a newer change in the collection " + collection_->name,
                            .hint = "Request a snapshot of the table with apply_truncates on."});
}

void Mirror::select_collection(const Record& record, const ChangeEvent& event) {
  std::string table(event.table);
  if (!table.empty() && !event.schema.empty() && event.schema != "public") table = fmt::format("{}.{}", event.schema, event.table);
  collection_ = &collections_.find(client_, collections_.name_for(batch_, record, table));
  dates_ = DatePaths(collection_->date_fields);
}

// The source position stays the same when the source repeats an event at another offset.
std::string Mirror::event_id(const Record& record, const ChangeEvent& event) const {
  if (!event.position) return dedup_key(batch_, record);
  return fmt::format("{}:{}.{}:{}:{}", event.position->generation, event.schema, event.table, event.position->commit,
                     event.position->index);
}

void Mirror::change_key(const Record& record, const ChangeEvent& event) {
  JsonDocument key;
  std::vector<JsonValue> key_fields;
  for (const JsonValue field : key.parse(record.key_or_empty())) key_fields.push_back(field);
  Document moved = with_fields(id_of(key_fields), event.values, dates_);
  std::set<std::string_view> unchanged;
  for (const JsonValue name : event.envelope["unchanged"]) unchanged.insert(name.text());
  for (const JsonValue column : event.envelope["after"]) unchanged.insert(column.key());
  for (const JsonValue column : event.values) unchanged.erase(column.key());
  // During a snapshot the old document may be missing, and the source reads the moved row again.
  if (cdc::row_may_be_missing(record)) unchanged.clear();
  if (!unchanged.empty()) {
    const Document old = pin_old_document(event_id(record, event), same_id(id_of(event.match)));
    bson_iter_t field;
    for (bson_iter_init(&field, old.get()); bson_iter_next(&field);) {
      if (unchanged.contains(bson_iter_key(&field))) bson_append_iter(moved.get(), nullptr, 0, &field);
    }
  }
  writer_.add(*collection_, Action::kDelete, id_of(event.match));
  writer_.add(*collection_, Action::kReplace, std::move(moved));
  if (!unchanged.empty()) finish_pinned_event();
}

void Mirror::change_keyless_row(const Record& record, const ChangeEvent& event) {
  Document id;
  id.add_id("_id", pin_old_document(event_id(record, event), same_fields(event.match, dates_)));
  writer_.add(*collection_, event.operation == ChangeOperation::kDelete ? Action::kDelete : Action::kMerge,
              with_fields(std::move(id), event.values, dates_));
  finish_pinned_event();
}

Document Mirror::pin_old_document(const std::string& event, const Document& filter) {
  writer_.flush();
  auto old = checkpoint_.text("pinned.event") == event ? checkpoint_.child("pinned.document") : client_.find_one(collection_->name, filter);
  if (!old) reject_record(fmt::format("the old row is not in collection \"{}\"", collection_->name));
  Document pinned = single("event", event);
  pinned.add("document", *old);
  save_checkpoint(applied_before_, pinned);
  return *std::move(old);
}

void Mirror::finish_pinned_event() {
  writer_.flush();
  save_checkpoint(applied_, {});
}

void Mirror::save_checkpoint(const AppliedChanges& applied, const Document& pinned) {
  Document checkpoint = checkpoint_id_.copy();
  checkpoint.add("applied", applied.to_json());
  checkpoint.add("pinned", pinned);
  store_checkpoint(client_, settings_.checkpoint_collection, checkpoint);
}

}  // namespace sluice::mongodb_sink
