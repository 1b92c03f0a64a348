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

void BulkWriter::add(const std::string& collection, Action action, Document document) {
  if (collection != collection_) {
    flush();
    collection_ = collection;
  }
  operations_.push_back({action, std::move(document), record_});
}

void BulkWriter::flush() {
  const std::vector<Operation> operations = std::exchange(operations_, {});
  // Each change between inserts and updates starts another command, which waits for the journal.
  bool try_inserts =
      std::ranges::none_of(operations, [](const Operation& o) { return o.action == Action::kReplace || o.action == Action::kMerge; });
  for (std::span<const Operation> rest = operations; !rest.empty(); try_inserts = false) {
    const BulkHandle bulk = client_.new_bulk(collection_);
    for (const Operation& o : rest)
      append_operation(bulk, o.action == Action::kInsert && !try_inserts ? Action::kReplace : o.action, o.document);
    const auto rejection = client_.execute(bulk);
    if (!rejection) break;
    if (rejection->index >= rest.size()) throw ConnectorError("mongodb.server", rejection->text);
    rest = rest.subspan(rejection->index);
    if (try_inserts && rejection->duplicate_key) continue;  // probably a replay
    record_ = rest.front().record;
    result_.deliver_until(record_);
    reject_record(rejection->text);
  }
  result_.deliver_until(record_);
}

}  // namespace sluice::mongodb_sink
