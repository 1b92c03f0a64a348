// SPDX-License-Identifier: Apache-2.0
#include "database.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/values/bytes.hpp>

#include "column_declaration.hpp"
#include "connectors/lib/mongodb/document_table.hpp"
#include "connectors/lib/mongodb/id_order.hpp"
#include "definitions.hpp"
#include "table_settings.hpp"

namespace sluice::mongodb_source {
namespace {

constexpr std::size_t kFirstChunkDocuments = 256;
constexpr std::size_t kChunkDocumentsMax = 20'000;
constexpr std::size_t kChunkBytes = 2U << 20U;
// An event must stay below 16 MiB, and its row below the limit of a record.
constexpr std::int32_t kEventDocumentBytesMax = 512 << 10;

std::string required_id(const std::string& key) {
  std::optional<std::string> id = mongodb::id_of_key(key);
  if (!id) throw RecordError("mongodb.action", fmt::format("{:?} is not the key of a document", key));
  return *std::move(id);
}

}  // namespace

Database::Database(const Settings& settings, const Context& context)
    : settings_(settings),
      name_(mirrored_database(settings)),
      session_(new Session(settings, context)),
      history_(*session_, context, {.database = name_, .collection = settings.collection}) {}

std::int64_t Database::catch_up() {
  require_time(session_->time());
  return time_;
}

std::string Database::identity() {
  const Bson reply = session_->command("admin", Bson(BCON_NEW("hello", BCON_INT32(1))));
  return extended_json(BsonValue(reply)["topologyVersion"]["processId"], JsonFormat::kSimplified) + '/' + name_;
}

Catalog Database::list(const std::string& collection) {
  Catalog found;
  session_->list(name_, collection, [&](const BsonValue& entry) {
    const std::string name(entry["name"].text());
    const std::string_view type = entry["type"].text();
    if (type == "view" || !selects_collection(settings_, name)) return;
    if (type == "timeseries") {
      found.unreadable[name] = {"mongodb.time_series", fmt::format("the collection {} is a time series, which cannot be copied", name),
                                "Add it to `exclude_tables`."};
      return;
    }
    if (settings_.raw_bson) found.definitions[name] = creation_options(entry);
    std::string& id = found.ids[name];
    const bson_value_t uuid = entry["info"]["uuid"].raw();
    if (uuid.value_type != BSON_TYPE_BINARY) {
      id = name;
      return;
    }
    values::append_hex({reinterpret_cast<const char*>(uuid.value.v_binary.data), uuid.value.v_binary.data_len}, id);
  });
  return found;
}

Catalog Database::catalog() {
  Catalog found = list(settings_.collection);
  const auto expect = [&](const std::string& name) {
    if (name.find_first_of("*?") != std::string::npos || found.ids.contains(name) || found.unreadable.contains(name)) return;
    const cdc::Problem problem{"mongodb.no_collection", fmt::format("the database {} has no collection {}", name_, name),
                               "Check the name and its case. A view cannot be copied."};
    if (selects_collection(settings_, name)) cdc::add_condition(found.conditions, name, problem, Severity::kWarning);
  };
  std::ranges::for_each(settings_.tables, expect);
  for (const auto& [collection, columns] : parse_columns(settings_.columns)) expect(collection);
  if (!settings_.collection.empty()) expect(settings_.collection);
  if (found.ids.empty() && found.unreadable.empty() && found.conditions.empty()) {
    const cdc::Problem problem{"mongodb.no_collection", fmt::format("the database {} has no collection to copy", name_),
                               "Check its name, and `tables`. A new collection is copied when it appears."};
    cdc::add_condition(found.conditions, "", problem, Severity::kWarning);
  }
  return found;
}

bool Database::has(const std::string& collection, const std::string& id) {
  return list(collection).ids[collection] == id;
}

std::uint64_t Database::estimated_documents(const std::string& collection) {
  const Bson reply = session_->command(name_, Bson(BCON_NEW("count", BCON_UTF8(collection.c_str()))));
  return static_cast<std::uint64_t>(std::max<std::int64_t>(BsonValue(reply)["n"].number(), 0));
}

Bson Database::find_request(const std::string& collection, const Bson& filter, std::size_t batch_size) const {
  Bson request(BCON_NEW("find", BCON_UTF8(collection.c_str()), "filter", BCON_DOCUMENT(filter.get()), "batchSize",
                        BCON_INT64(static_cast<std::int64_t>(batch_size))));
  if (time_ != 0) read_majority_after(request, time_);
  return request;
}

std::vector<BsonValue> Database::read(const std::string& collection, const std::string& after, std::size_t limit) {
  const std::string last = after.empty() ? "" : required_id(after);
  const BsonValue id = BsonValue(last)["_id"];
  Bson request = find_request(collection, id.exists() ? Bson(mongodb::new_filter_after(id.raw())) : Bson(), limit);
  BCON_APPEND(request.get(), "sort", "{", "_id", BCON_INT32(1), "}", "limit", BCON_INT64(static_cast<std::int64_t>(limit)), "singleBatch",
              BCON_BOOL(true));
  page_ = Bson();
  page_ = session_->command(name_, std::move(request));
  return BsonValue(page_)["cursor"]["firstBatch"].members();
}

std::vector<BsonValue> Database::read_chunk(const std::string& collection, const std::string& after) {
  std::vector<BsonValue> documents =
      read(collection, after, after.empty() || chunk_documents_ == 0 ? kFirstChunkDocuments : chunk_documents_);
  chunk_documents_ = std::clamp<std::size_t>(documents.size() * kChunkBytes / page_.get()->len, 1, kChunkDocumentsMax);
  return documents;
}

Cursor Database::find(const std::string& collection, std::span<const std::string> keys) {
  const Bson ids;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const std::string id = required_id(keys[i]);
    bson_append_value(ids.get(), std::to_string(i).c_str(), -1, &BsonValue(id)["_id"].raw());
  }
  const Bson filter(BCON_NEW("_id", "{", "$in", BCON_ARRAY(ids.get()), "}"));
  return {*session_, name_, find_request(collection, filter, keys.size() + 1)};
}

Cursor Database::watch(const std::string& token) {
  // Unlike resumeAfter, startAfter also continues after the event that invalidates a stream. The server's own starting point would be a
  // time that it has yet to reach.
  const Bson options = token.empty() ? Bson() : BsonValue(token).wrapped("startAfter");
  if (token.empty() && catch_up() != 0) append_cluster_time(options, "startAtOperationTime", time_);
  const Bson is_small(BCON_NEW("$lt", "[", "{", "$bsonSize", "$fullDocument", "}", BCON_INT32(kEventDocumentBytesMax), "]"));
  const Bson fields(BCON_NEW("fullDocument", "{", "$cond", "[", BCON_DOCUMENT(is_small.get()), "$fullDocument", "$$REMOVE", "]", "}"));
  for (const char* name : {"operationType", "ns", "to", "clusterTime", "wallTime", "documentKey"})
    bson_append_bool(fields.get(), name, -1, true);
  std::vector<Bson> stages;
  stages.push_back(BsonValue(fields).wrapped("$project"));
  return {*session_, name_, change_stream_request(name_, settings_.collection, options, std::move(stages))};
}

}  // namespace sluice::mongodb_source
