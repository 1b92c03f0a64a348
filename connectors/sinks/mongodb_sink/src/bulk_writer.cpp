// SPDX-License-Identifier: Apache-2.0
#include "bulk_writer.hpp"

#include <algorithm>
#include <span>

#include <sluice/values/storage.hpp>

#include "early_deletes.hpp"

namespace sluice::mongodb_sink {
namespace {

bool has_dollar_field(const Document& document) {
  bson_iter_t field;
  for (bson_iter_init(&field, document.get()); bson_iter_next(&field);) {
    if (std::string_view(bson_iter_key(&field)).starts_with('$')) return true;
  }
  return false;
}

// The expression for Action::kMerge.
Document merged_with(const Document& document) {
  Document kept;
  Document removed;
  std::size_t count = 0;
  bson_iter_t field;
  for (bson_iter_init(&field, document.get()); bson_iter_next(&field);) {
    const std::string_view name = bson_iter_key(&field);
    if (name.starts_with(values::kOriginalPrefix) && bson_iter_type(&field) == BSON_TYPE_NULL) {
      removed.add(std::to_string(count++), name);
    } else {
      bson_append_iter(kept.get(), nullptr, 0, &field);
    }
  }
  Document merged(BCON_NEW("$mergeObjects", "[", "$$ROOT", "{", "$literal", BCON_DOCUMENT(kept.get()), "}", "]"));
  if (count == 0) return merged;
  Document filter = single("input", single("$objectToArray", merged));
  filter.add("cond", single("$not", Document(BCON_NEW("$in", "[", "$$this.k", BCON_ARRAY(removed.get()), "]"))));
  return single("$arrayToObject", single("$filter", filter));
}

bool try_append(mongoc_bulk_operation_t* bulk, Action action, const Document& document, bson_error_t* error) {
  // The driver's validation refuses valid documents, such as those with an empty field name.
  static const Document kUnchecked(BCON_NEW("validate", BCON_BOOL(false)));
  static const Document kUpsert(BCON_NEW("validate", BCON_BOOL(false), "upsert", BCON_BOOL(true)));
  if (action == Action::kReplaceMatch || action == Action::kUpdateMatch) {
    const auto append =
        action == Action::kReplaceMatch ? mongoc_bulk_operation_replace_one_with_opts : mongoc_bulk_operation_update_one_with_opts;
    return append(bulk, document.child("filter")->get(), document.child("change")->get(), kUpsert.get(), error);
  }
  if (action == Action::kInsert || action == Action::kInsertOnly)
    return mongoc_bulk_operation_insert_with_opts(bulk, document.get(), kUnchecked.get(), error);
  if (action == Action::kDeleteMany) return mongoc_bulk_operation_remove_many_with_opts(bulk, document.get(), nullptr, error);
  const Document filter = same_id(document);
  if (action == Action::kDelete) return mongoc_bulk_operation_remove_one_with_opts(bulk, filter.get(), nullptr, error);
  const bool replaces = action == Action::kReplace;
  if (replaces && !has_dollar_field(document))
    return mongoc_bulk_operation_replace_one_with_opts(bulk, filter.get(), document.get(), kUpsert.get(), error);
  // $set would read a dot in a field name as a path, and a replacement would read a $ as an operator.
  const Document result = replaces ? single("$literal", document) : merged_with(document);
  return mongoc_bulk_operation_update_one_with_opts(bulk, filter.get(), single("0", single("$replaceWith", result)).get(),
                                                    (replaces ? kUpsert : kUnchecked).get(), error);
}

}  // namespace

void append_operation(const BulkHandle& bulk, Action action, const Document& document) {
  bson_error_t error{};
  if (!try_append(bulk.get(), action, document, &error)) throw ConnectorError("mongodb.server", error.message);
}

void append_update_many(const BulkHandle& bulk, const Document& filter, const Document& pipeline) {
  bson_error_t error{};
  if (!mongoc_bulk_operation_update_many_with_opts(bulk.get(), filter.get(), pipeline.get(), nullptr, &error)) {
    throw ConnectorError("mongodb.server", error.message);
  }
}

bool BulkWriter::admit(const Collection& collection, const Document& match, bool merges) {
  const std::string_view bytes(reinterpret_cast<const char*>(bson_get_data(match.get())), match.get()->len);
  return collection.is_time_series || order_.admit(record_, collection.name, bytes, merges);
}

// After a rejection, the later operations of other collections are repeated. A time series would store them twice,
// and kInsertOnly would reject them as duplicates.
void BulkWriter::add(const Collection& collection, Action action, Document document) {
  if ((collection.is_time_series || is_time_series_) && !operations_.contains(collection.name)) flush();
  if (action == Action::kInsertOnly && operations_.size() > operations_.count(collection.name)) flush();
  is_time_series_ = collection.is_time_series;
  operations_[collection.name].push_back({action, std::move(document), record_});
}

std::optional<BulkWriter::Failure> BulkWriter::send(const std::string& collection, std::span<const Operation> operations) {
  // Each change between inserts and updates starts another command, which waits for the journal.
  bool try_inserts = std::ranges::none_of(operations, [](const Operation& o) { return o.action == Action::kReplace; });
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
  for (auto& [collection, operations] : std::exchange(operations_, {})) {
    std::erase_if(operations, [&](const Operation& o) { return first && o.record >= first->record; });
    send_deletes_early(client_, collection, operations);
    if (auto failure = send(collection, operations)) first = std::move(failure);
  }
  if (first) record_ = first->record;
  order_.settle(record_, [](std::uint32_t /*index*/) { return false; });
  result_.deliver_until(record_);
  if (!first) return;
  if (!first->rejection.blames_collection) reject_record(first->rejection.text);
  throw TransientError("mongodb.server", first->rejection.text,
                       {.hint = "Grant the privilege, or set failure.transient to give up on this collection's records."});
}

}  // namespace sluice::mongodb_sink
