// SPDX-License-Identifier: Apache-2.0
#include "client.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace sluice::mongodb_sink {
namespace {

using mongodb::Destroy;

constexpr std::int64_t kImmutableField = 66;
constexpr std::int64_t kDuplicateKey = 11000;
// Write errors that a document causes. Others, such as a primary stepping down, arrive in the same list.
// clang-format off
constexpr auto kDocumentErrors = std::to_array<std::int64_t>({
    2, 14, 15,                                                     // BadValue, TypeMismatch, Overflow
    52, 53, 54, 55, 56, 57,                                        // invalid field names and ids
    61, 66, 121,                                                   // ShardKeyNotFound, ImmutableField, DocumentValidationFailure
    28, 40,                                                        // PathNotViable and ConflictingUpdateOperators, from $set
    171, 201, 16746, 16755, 16766, 17261, 17262, 17280, 7246301,   // values that an index cannot hold
    13026, 13027, 13067, 13068, 16804,                             // invalid points for a 2d index
    10334, 17419, 17420,                                           // too large
    kDuplicateKey,
});
// clang-format on

using WriteConcern = std::unique_ptr<mongoc_write_concern_t, Destroy<mongoc_write_concern_destroy>>;

void default_to_durable_writes(mongoc_uri_t* uri) {
  const WriteConcern concern(mongoc_write_concern_copy(mongoc_uri_get_write_concern(uri)));
  if (!mongoc_write_concern_is_acknowledged(concern.get())) throw ConfigError("/url", "w=0 would hide failed writes");
  if (mongoc_write_concern_get_w(concern.get()) == MONGOC_WRITE_CONCERN_W_DEFAULT) {
    mongoc_write_concern_set_w(concern.get(), MONGOC_WRITE_CONCERN_W_MAJORITY);
  }
  if (!mongoc_write_concern_journal_is_set(concern.get())) mongoc_write_concern_set_journal(concern.get(), true);
  mongoc_uri_set_write_concern(uri, concern.get());
}

}  // namespace

bool is_document_error(std::int64_t code) {
  return std::ranges::count(kDocumentErrors, code) > 0;
}

mongodb::Uri make_uri(const Settings& settings) {
  mongodb::Uri uri = mongodb::make_uri({settings.uri, settings.user, settings.password, settings.tls, settings.timeout});
  default_to_durable_writes(uri.get());
  return uri;
}

Client::Client(const Settings& settings, const Context& context)
    : database_(settings.database), client_(make_uri(settings), settings.tls, context) {}

bool Client::run(std::function<bool()> request) {
  is_usable_ = false;
  const bool succeeded = client_.run(std::move(request));
  is_usable_ = true;
  return succeeded;
}

void Client::keep_reply(bson_t& reply) {
  reply_ = Document(bson_copy(&reply));
  bson_destroy(&reply);
}

void Client::throw_error() {
  is_usable_ = false;
  mongodb::throw_error(error_);
}

Document Client::try_command(Document request, const char* database) {
  request_ = std::move(request);
  const bool succeeded = run([this, name = database == nullptr ? database_ : std::string(database)] {
    bson_t reply;
    const bool ok = mongoc_client_command_simple(client_.get(), name.c_str(), request_.get(), nullptr, &reply, &error_);
    keep_reply(reply);
    return ok;
  });
  if (!succeeded && (error_.domain != MONGOC_ERROR_SERVER || reply_.integer("code").value_or(0) == 0)) throw_error();
  return std::move(reply_);
}

Document Client::command(Document request) {
  Document reply = try_command(std::move(request));
  if (reply.integer("code").value_or(0) != 0) throw_error();
  return reply;
}

std::optional<Document> Client::find_one(const std::string& collection, const Document& filter) {
  Document request = single("find", collection);
  request.add("filter", filter);
  bson_append_int32(request.get(), "limit", -1, 1);
  bson_append_bool(request.get(), "singleBatch", -1, true);
  return command(std::move(request)).child("cursor.firstBatch.0");
}

// A standalone server is asked each time, because it may have become a replica set.
bool Client::is_standalone() {
  if (replicated_) return false;
  const Document role = command(Document(BCON_NEW("isMaster", BCON_INT32(1))));
  replicated_ = !role.text("setName").empty() || role.text("msg") == "isdbgrid";
  return !replicated_;
}

BulkHandle Client::new_bulk(const std::string& collection, bool is_ordered) {
  const WriteConcern concern(mongoc_write_concern_copy(mongoc_client_get_write_concern(client_.get())));
  // A standalone MongoDB 8.0 acknowledges w=majority before the journal is flushed, even with journal=true.
  if (mongoc_write_concern_get_wmajority(concern.get()) && is_standalone()) mongoc_write_concern_set_w(concern.get(), 1);
  const std::unique_ptr<mongoc_collection_t, Destroy<mongoc_collection_destroy>> handle(
      mongoc_client_get_collection(client_.get(), database_.c_str(), collection.c_str()));
  mongoc_collection_set_write_concern(handle.get(), concern.get());
  const Document options(BCON_NEW("ordered", BCON_BOOL(is_ordered)));
  return {mongoc_collection_create_bulk_operation_with_opts(handle.get(), options.get()), mongoc_bulk_operation_destroy};
}

std::int64_t Client::updated_documents() const {
  return reply_.integer("nMatched").value_or(0) + reply_.integer("nUpserted").value_or(0);
}

std::optional<Rejection> Client::execute(const BulkHandle& bulk) {
  std::vector<Rejection> rejections = execute_unordered(bulk);
  return rejections.empty() ? std::nullopt : std::optional(std::move(rejections.front()));
}

std::vector<Rejection> Client::execute_unordered(const BulkHandle& bulk) {
  const bool succeeded = run([this, bulk] {
    bson_t reply;
    const bool ok = mongoc_bulk_operation_execute(bulk.get(), &reply, &error_) != 0;
    keep_reply(reply);
    return ok;
  });
  if (succeeded) return {};
  if (const auto unmet = reply_.child("writeConcernErrors.0")) {
    throw ConnectorError("mongodb.server", "the write concern was not met: " + unmet->text("errmsg"));
  }
  if (error_.domain == MONGOC_ERROR_SERVER && error_.code == kUnauthorized) {
    return {{.text = fmt::format("{} (error {})", std::string(error_.message), error_.code), .blames_collection = true}};
  }
  std::vector<Rejection> rejections;
  for (const Document& error : reply_.children("writeErrors")) {
    const std::int64_t code = error.integer("code").value_or(0);
    if (!is_document_error(code)) throw_error();
    rejections.push_back({.index = static_cast<std::size_t>(error.integer("index").value()),
                          .duplicate_key = code == kDuplicateKey,
                          .is_conflict = code == kDuplicateKey || code == kImmutableField,
                          .text = fmt::format("{} (error {})", error.text("errmsg"), code)});
  }
  if (rejections.empty()) throw_error();
  return rejections;
}

}  // namespace sluice::mongodb_sink
