// SPDX-License-Identifier: Apache-2.0
#include "waiting_documents.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <unordered_set>
#include <vector>

#include <sluice/mirror/target.hpp>

#include "copied_documents.hpp"
#include "early_deletes.hpp"

namespace sluice::mongodb_sink {
namespace {

constexpr const char* kWaitingCode = "mongodb.duplicate_key";
constexpr std::int64_t kWaitingRetryUs = 5'000'000;
constexpr std::int64_t kWaitingPatienceUs = 20'000'000;
// A longer queue is retried only after a quarter as many operations as it has documents, which keeps the work linear.
constexpr std::size_t kShortQueueDocuments = 100;

std::string side_collection(const std::string& collection) {
  return mirror::staging_table({.schema = "waiting", .table = collection});
}

Document waiting_marker(const std::string& collection) {
  return single("_id", "waiting/" + collection);
}

bool has_text_in_id(const Document& document) {
  bson_iter_t id;
  if (!bson_iter_init_find(&id, document.get(), "_id")) return false;
  return bson_iter_type(&id) == BSON_TYPE_UTF8 || bson_iter_type(&id) == BSON_TYPE_DOCUMENT || bson_iter_type(&id) == BSON_TYPE_SYMBOL;
}

// Matches "a" but not "A", whatever the collation. Every comparison follows the collation, but a hash does not.
Document exact_id(const Document& document) {
  Document literal;
  literal.add_id("$literal", document);
  Document filter = same_id(document);
  filter.add("$expr", Document(BCON_NEW("$eq", "[", "{", "$toHashedIndexKey", "$_id", "}", "{", "$toHashedIndexKey",
                                        BCON_DOCUMENT(literal.get()), "}", "]")));
  return filter;
}

}  // namespace

void WaitingDocuments::begin_batch(std::int64_t event_time_us) {
  if (event_time_us > 0 && event_time_us < oldest_event_us_) oldest_event_us_ = event_time_us;
  const std::scoped_lock lock(mutex_);
  is_in_batch_ = true;
  if (context_.is_one_off()) publish_conditions();
}

void WaitingDocuments::end_batch() {
  const std::scoped_lock lock(mutex_);
  is_in_batch_ = false;
  if (context_.is_one_off()) publish_conditions();
}

void WaitingDocuments::tend() {
  if (!is_loaded_) {
    Document filter(BCON_NEW("_id", "{", "$regex", "^waiting/", "}"));
    filter.add("connector", context_.connector_key());
    for (const Document& marker : database_.find(settings_.checkpoint_collection, {.filter = std::move(filter), .limit = INT32_MAX}))
      retry(marker.text("collection"));
    is_loaded_ = true;
  }
  const std::int64_t event_us = oldest_event_us_.exchange(INT64_MAX);
  for (auto next = queues_.begin(); next != queues_.end();) {
    auto& [collection, queue] = *next++;
    // The change that frees a value may still be on its way.
    if (std::ranges::all_of(queue.documents, [&](const auto& entry) { return event_us < entry.second.since_us; }))
      queue.lagged_at_us = context_.wall_us();
    if (context_.wall_us() >= queue.retry_at_us) retry(std::string(collection));
  }
}

bool WaitingDocuments::concerns(const std::string& collection, std::span<const Operation> operations) {
  const auto deletes_text = [](const Operation& o) { return o.action == Action::kDelete && has_text_in_id(o.document); };
  return queues_.contains(collection) ||
         (std::ranges::any_of(operations, deletes_text) && may_have_collation(database_.client(), collection));
}

std::map<std::size_t, Rejection> WaitingDocuments::replace_each(const std::string& collection, std::span<const Document* const> documents) {
  std::map<std::size_t, Rejection> rejected;
  if (documents.empty()) return rejected;
  const BulkHandle bulk = database_.client().new_bulk(collection, /*is_ordered=*/false);
  for (const Document* document : documents) append_operation(bulk, Action::kReplace, *document);
  for (Rejection& rejection : database_.client().execute_unordered(bulk)) {
    for (std::size_t i = 0; rejection.blames_collection && i < documents.size(); ++i) rejected[i] = rejection;
    rejected[rejection.index] = rejection;
  }
  if (!rejected.empty() && database_.client().updated_documents() + std::ssize(rejected) < std::ssize(documents))
    throw ConnectorError("mongodb.server", fmt::format("a write to {} was interrupted", collection));
  return rejected;
}

void WaitingDocuments::delete_each(const std::string& collection, std::span<const Document* const> documents) {
  if (documents.empty()) return;
  const bool is_collated = may_have_collation(database_.client(), collection);
  const BulkHandle bulk = database_.client().new_bulk(collection);
  for (const Document* document : documents) {
    const bool needs_hash = is_collated && has_text_in_id(*document);
    append_operation(bulk, Action::kDeleteMany, needs_hash ? exact_id(*document) : same_id(*document));
  }
  database_.throw_if_rejected(database_.client().execute(bulk));
}

void WaitingDocuments::write(const std::string& collection, std::span<const Operation> operations) {
  auto found = queues_.find(collection);
  std::vector<const Document*> deleted;
  std::vector<const Document*> written;
  std::vector<const Document*> superseded;
  std::unordered_set<std::string> keys;
  for (std::size_t i = operations.size(); i-- > 0;) {
    const auto [key, is_last] = keys.insert(key_of_document(operations[i].document));
    if (!is_last) continue;
    (operations[i].action == Action::kDelete ? deleted : written).push_back(&operations[i].document);
    if (found != queues_.end() && found->second.documents.contains(*key)) superseded.push_back(&operations[i].document);
  }
  std::ranges::reverse(written);
  delete_each(side_collection(collection), superseded);
  delete_each(collection, deleted);
  std::vector<const Document*> rejected;
  std::string reason;
  for (const auto& [index, rejection] : replace_each(collection, written)) {
    if (!rejection.is_conflict) database_.throw_if_rejected(rejection);
    rejected.push_back(written.at(index));
    if (reason.empty()) reason = rejection.text;
  }
  if (found == queues_.end()) {
    if (rejected.empty()) return;
    database_.drop(side_collection(collection));  // of another job
    found = queues_.try_emplace(collection).first;
  }
  Queue& queue = found->second;
  for (const Document* document : rejected) {
    const auto waiting = queue.documents.try_emplace(key_of_document(*document), Wait{.since_us = context_.wall_us()}).first;
    waiting->second.has_old_version = true;
    keys.erase(waiting->first);
  }
  for (const std::string& key : keys) queue.documents.erase(key);
  if (!rejected.empty()) {
    queue.reason = reason;
    Document marker = waiting_marker(collection);
    marker.add("connector", context_.connector_key());
    marker.add("collection", collection);
    for (const auto& [index, rejection] : replace_each(settings_.checkpoint_collection, std::array<const Document*, 1>{&marker}))
      database_.throw_if_rejected(rejection);
    for (const auto& [index, rejection] : replace_each(side_collection(collection), rejected)) database_.throw_if_rejected(rejection);
  }
  queue.operations_since_retry += operations.size();
  const bool is_due = queue.documents.size() <= std::max(kShortQueueDocuments, 4 * queue.operations_since_retry);
  is_due ? retry(collection) : show(collection, queue);
}

void WaitingDocuments::retry_once(const std::string& collection, Queue& queue) {
  const std::string side = side_collection(collection);
  std::unordered_map<std::string, Wait> remaining;
  database_.for_each_page(side, /*only_ids=*/false, [&](std::span<const Document> page) {
    std::vector<const Document*> documents;
    for (const Document& document : page) documents.push_back(&document);
    for (const auto& [index, rejection] : replace_each(collection, documents)) {
      if (remaining.empty()) queue.reason = rejection.text;
      remaining.insert(*queue.documents.try_emplace(key_of_document(page[index]), Wait{.since_us = context_.wall_us()}).first);
      documents[index] = nullptr;
    }
    std::erase(documents, nullptr);
    delete_each(side, documents);
  });
  queue.documents = std::move(remaining);
}

// Documents that have swapped their values block each other with their old versions. Returns false if there are none left.
bool WaitingDocuments::delete_old_versions(const std::string& collection, Queue& queue) {
  std::vector<Document> ids;
  for (const auto& [key, wait] : queue.documents) {
    if (wait.has_old_version) ids.push_back(id_of_copied_key(key));
  }
  std::vector<const Document*> documents(ids.size());
  std::ranges::transform(ids, documents.begin(), [](const Document& id) { return &id; });
  delete_each(collection, documents);
  for (auto& [key, wait] : queue.documents) wait.has_old_version = false;
  return !ids.empty();
}

void WaitingDocuments::retry(const std::string& collection) {
  const std::int64_t began_us = context_.wall_us();
  Queue& queue = queues_[collection];
  // A write would create a dropped collection again.
  if (!database_.has(collection)) return discard(collection);
  retry_once(collection, queue);
  if (queue.documents.size() > 1 && delete_old_versions(collection, queue)) retry_once(collection, queue);
  if (queue.documents.empty()) return discard(collection);
  const std::int64_t now_us = context_.wall_us();
  queue.operations_since_retry = 0;
  queue.retry_at_us = now_us + std::max(kWaitingRetryUs, 10 * (now_us - began_us));
  show(collection, queue);
}

void WaitingDocuments::discard(const std::string& collection) {
  if (!queues_.contains(collection)) return;
  database_.drop(side_collection(collection));
  database_.delete_many(settings_.checkpoint_collection, waiting_marker(collection));
  queues_.erase(collection);
  const std::scoped_lock lock(mutex_);
  conditions_.erase(collection);
  context_.clear_condition(kWaitingCode, collection);
}

void WaitingDocuments::show(const std::string& collection, const Queue& queue) {
  std::int64_t since_us = context_.wall_us();
  for (const auto& [key, wait] : queue.documents) since_us = std::min(since_us, wait.since_us);
  const bool is_overdue = context_.wall_us() - std::max(since_us, queue.lagged_at_us) >= kWaitingPatienceUs;
  const std::size_t count = queue.documents.size();
  const std::scoped_lock lock(mutex_);
  conditions_[collection] = {.code = kWaitingCode,
                             .subject = collection,
                             .severity = is_overdue ? Severity::kError : Severity::kInfo,
                             .text = fmt::format("{} {} missing or outdated in {}: {}", count, count == 1 ? "document is" : "documents are",
                                                 collection, queue.reason),
                             .hint =
                                 "The sink retries until a change frees the value. If the source lacks that index or the other document, "
                                 "remove it at the target. "
                                 "For another collation, drop the collection and request a snapshot."};
  publish_conditions();
}

// A one-off job can end after any batch, and gives up on a slow batch if there is an error.
void WaitingDocuments::publish_conditions() const {
  for (const auto& [collection, stored] : conditions_) {
    Condition condition = stored;
    if (context_.is_one_off()) condition.severity = is_in_batch_ ? Severity::kInfo : Severity::kError;
    context_.set_condition(condition);
  }
}

}  // namespace sluice::mongodb_sink
