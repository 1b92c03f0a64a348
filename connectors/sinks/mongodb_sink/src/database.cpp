// SPDX-License-Identifier: Apache-2.0
#include "database.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "bulk_writer.hpp"
#include "connectors/lib/mongodb/id_order.hpp"

namespace sluice::mongodb_sink {
namespace {

constexpr std::int64_t kIllegalOperation = 20;

}  // namespace

Document any_id_of(std::span<const Document> documents, const char* op) {
  Document ids;
  for (std::size_t i = 0; i < documents.size(); ++i) ids.add_id(std::to_string(i), documents[i]);
  return Document(BCON_NEW(op, BCON_ARRAY(ids.get())));
}

Client& Database::client() {
  context_.throw_if_cancelled();
  if (!client_ || !client_->is_usable()) client_.emplace(settings_, context_);
  return *client_;
}

Document Database::run(Document request, std::initializer_list<std::int64_t> tolerated, const char* database) {
  Document reply = client().try_command(std::move(request), database);
  const std::int64_t code = reply.integer("code").value_or(0);
  if (code == 0 || std::ranges::count(tolerated, code) > 0) return reply;
  std::string text = fmt::format("{} (error {})", reply.text("errmsg"), code);
  if (is_document_error(code)) reject_record(std::move(text));
  if (code == kUnauthorized) throw_if_rejected(Rejection{.text = text, .blames_collection = true});
  if (code == kIllegalOperation || code == kNamespaceExists) throw TransientError("mongodb.server", text);
  client_.reset();
  throw ConnectorError("mongodb.server", text);
}

void Database::throw_if_rejected(const std::optional<Rejection>& rejection) const {
  if (!rejection) return;
  if (!rejection->blames_collection) reject_record(rejection->text);
  const ErrorDetail detail{.hint = "Grant the role readWrite."};
  if (!settings_.collection.empty() && settings_.collection_template().is_constant())
    throw ConnectorError("mongodb.server", rejection->text, detail);
  throw TransientError("mongodb.server", rejection->text, detail);
}

bool Database::has(const std::string& collection) {
  return run(list_request(collection, /*with_options=*/false)).child("cursor.firstBatch.0").has_value();
}

void Database::drop(const std::string& collection) {
  run(single("drop", collection), {kNamespaceNotFound});
}

void Database::delete_many(const std::string& collection, const Document& filter) {
  const BulkHandle bulk = client().new_bulk(collection);
  append_operation(bulk, Action::kDeleteMany, filter);
  throw_if_rejected(client().execute(bulk));
}

std::vector<Document> Database::find(const std::string& collection, const Query& query) {
  const Document by_id(BCON_NEW("_id", BCON_INT32(1)));
  Document request = single("find", collection);
  Document filters = single("0", query.filter);
  if (bson_iter_t id; query.after != nullptr) {
    if (!bson_iter_init_find(&id, query.after->get(), "_id")) reject_record("the document has no _id");
    filters.add("1", Document(mongodb::new_filter_after(*bson_iter_value(&id))));
  }
  request.add("filter", Document(BCON_NEW("$and", BCON_ARRAY(filters.get()))));
  request.add("sort", by_id);
  if (query.only_ids) request.add("projection", by_id);
  for (const char* name : {"limit", "batchSize"}) bson_append_int64(request.get(), name, -1, static_cast<std::int64_t>(query.limit));
  bson_append_bool(request.get(), "singleBatch", -1, true);
  return run(std::move(request)).children("cursor.firstBatch");
}

void Database::for_each_page(const std::string& collection, bool only_ids, const std::function<void(std::span<const Document>)>& visit) {
  for (std::vector<Document> page = find(collection, {.only_ids = only_ids}); !page.empty();
       page = find(collection, {.after = &page.back(), .only_ids = only_ids})) {
    visit(page);
  }
}

}  // namespace sluice::mongodb_sink
