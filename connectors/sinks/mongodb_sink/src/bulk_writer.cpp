// SPDX-License-Identifier: Apache-2.0
#include "bulk_writer.hpp"

#include <algorithm>
#include <span>

namespace sluice::mongodb_sink {
namespace {

bool try_append(mongoc_bulk_operation_t* bulk, Action action, const Document& document, bson_error_t* error) {
  // The driver's validation refuses valid documents, such as those with an empty field name.
  static const Document kUnchecked(BCON_NEW("validate", BCON_BOOL(false)));
  static const Document kUpsert(BCON_NEW("validate", BCON_BOOL(false), "upsert", BCON_BOOL(true)));
  if (action == Action::kInsert) return mongoc_bulk_operation_insert_with_opts(bulk, document.get(), kUnchecked.get(), error);
  if (action == Action::kDeleteAll) return mongoc_bulk_operation_remove_many_with_opts(bulk, Document().get(), nullptr, error);
  const Document filter = same_id(document);
  if (action == Action::kDelete) return mongoc_bulk_operation_remove_one_with_opts(bulk, filter.get(), nullptr, error);
  if (action == Action::kReplace)
    return mongoc_bulk_operation_replace_one_with_opts(bulk, filter.get(), document.get(), kUpsert.get(), error);
  // $set would read a dot in a field name as a path.
  const Document literal = single("$literal", document);
  const Document merged(BCON_NEW("$mergeObjects", "[", "$$ROOT", BCON_DOCUMENT(literal.get()), "]"));
  return mongoc_bulk_operation_update_one_with_opts(bulk, filter.get(), single("0", single("$replaceWith", merged)).get(), kUpsert.get(),
                                                    error);
}

}  // namespace

void append_operation(const BulkHandle& bulk, Action action, const Document& document) {
  bson_error_t error{};
  if (!try_append(bulk.get(), action, document, &error)) throw ConnectorError("mongodb.server", error.message);
}

void store_checkpoint(Client& client, const std::string& collection, const Document& checkpoint) {
  const BulkHandle bulk = client.new_bulk(collection);
  append_operation(bulk, Action::kReplace, checkpoint);
  if (const auto rejection = client.execute(bulk))
    throw ConnectorError("mongodb.server", "cannot store the checkpoint: " + rejection->text);
}

// After a rejection, the later operations of other collections are repeated. A time series would store them twice.
void BulkWriter::add(const Collection& collection, Action action, Document document) {
  if ((collection.is_time_series || is_time_series_) && !operations_.contains(collection.name)) flush();
  is_time_series_ = collection.is_time_series;
  operations_[collection.name].push_back({action, std::move(document), record_});
}

std::optional<BulkWriter::Failure> BulkWriter::send(const std::string& collection, std::span<const Operation> operations) {
  // Each change between inserts and updates starts another command, which waits for the journal.
  bool try_inserts =
      std::ranges::none_of(operations, [](const Operation& o) { return o.action == Action::kReplace || o.action == Action::kMerge; });
  for (std::span<const Operation> rest = operations; !rest.empty(); try_inserts = false) {
    const BulkHandle bulk = client_.new_bulk(collection);
    for (const Operation& o : rest)
      append_operation(bulk, o.action == Action::kInsert && !try_inserts ? Action::kReplace : o.action, o.document);
    const auto rejection = client_.execute(bulk);
    if (!rejection) break;
    if (rejection->index >= rest.size() || (rejection->blames_collection && !several_collections_)) {
      throw ConnectorError("mongodb.server", rejection->text);
    }
    rest = rest.subspan(rejection->index);
    if (try_inserts && rejection->duplicate_key) continue;  // probably a replay
    return Failure{rest.front().record, *rejection};
  }
  return std::nullopt;
}

void BulkWriter::flush() {
  std::optional<Failure> first;
  for (const auto& [collection, operations] : std::exchange(operations_, {})) {
    const auto end = std::ranges::find_if(operations, [&](const Operation& o) { return first && o.record >= first->record; });
    if (auto failure = send(collection, {operations.begin(), end})) first = std::move(failure);
  }
  if (first) record_ = first->record;
  result_.deliver_until(record_);
  if (!first) return;
  if (!first->rejection.blames_collection) reject_record(first->rejection.text);
  throw TransientError("mongodb.server", first->rejection.text,
                       {.hint = "Grant the privilege, or set failure.transient to give up on this collection's records."});
}

}  // namespace sluice::mongodb_sink
