// SPDX-License-Identifier: Apache-2.0
#include "deployment.hpp"

#include <algorithm>
#include <iterator>

#include "connectors/lib/mongodb/id_order.hpp"

namespace sluice::mongodb_source {
namespace {

void append_image(const Bson& options, const char* name, Image image) {
  constexpr std::array kServerNames{"off", "updateLookup", "whenAvailable", "required"};
  if (image != Image::kOff) bson_append_utf8(options.get(), name, -1, kServerNames.at(static_cast<std::size_t>(image)), -1);
}

}  // namespace

std::int64_t Deployment::time() {
  return session_->time();
}

std::vector<Position::Copy> Deployment::list(const std::string& database, const std::string& name) {
  std::vector<Position::Copy> found;
  session_->list(database, name, [&](const BsonValue& entry) {
    if (entry["type"].text() != "collection") return;
    const BsonValue uuid = entry["info"]["uuid"];
    found.push_back({{database, std::string(entry["name"].text())}, uuid.exists() ? extended_json(uuid, JsonFormat::kSimplified) : ""});
    std::erase(found.back().uuid, '"');
  });
  std::ranges::sort(found, {}, [](const Position::Copy& copy) { return std::string_view(copy.collection.name); });
  return found;
}

bool Deployment::exists(const Position::Copy& copy) {
  const std::vector<Position::Copy> found = list(copy.collection.schema, copy.collection.name);
  return !found.empty() && (found.front().uuid == copy.uuid || found.front().uuid.empty() || copy.uuid.empty());
}

std::vector<Position::Copy> Deployment::collections() {
  std::vector<Position::Copy> found;
  const auto add = [&](const std::string& database) {
    if (!filter_.selects_database(database)) return;
    std::ranges::copy_if(list(database, settings_.collection), std::back_inserter(found),
                         [&](const Position::Copy& each) { return filter_.selects(each.collection); });
  };
  if (settings_.database.empty()) {
    const Bson reply = session_->command("admin", Bson(BCON_NEW("listDatabases", BCON_INT32(1), "nameOnly", BCON_BOOL(true))));
    for (const BsonValue& database : BsonValue(reply)["databases"].members()) add(std::string(database["name"].text()));
  } else {
    add(settings_.database);
  }
  return found;
}

bool Deployment::has_documents(const Collection& collection) {
  Bson request(BCON_NEW("count", BCON_UTF8(collection.name.c_str())));
  return BsonValue(session_->command(collection.schema, std::move(request)))["n"].number() > 0;
}

Cursor Deployment::watch(const std::string& token) {
  // Unlike resumeAfter, startAfter also continues after the event that invalidates a stream.
  const Bson options = token.empty() ? Bson() : BsonValue(token).wrapped("startAfter");
  append_image(options, "fullDocument", settings_.full_document);
  append_image(options, "fullDocumentBeforeChange", settings_.pre_image);
  std::vector<Bson> stages = settings_.stages();
  if (settings_.is_debezium()) stages.insert(stages.begin(), filter_.match_stage());
  return {*session_, settings_.database.empty() ? "admin" : settings_.database,
          change_stream_request(settings_.database, settings_.collection, options, std::move(stages))};
}

Cursor Deployment::copy(const Position& position) {
  const Collection& collection = position.copies.front().collection;
  std::vector<Bson> stages;
  if (const BsonValue last = BsonValue(position.copied_id)["_id"]; last.exists()) {
    const Bson filter(mongodb::new_filter_after(last.raw()));
    stages.push_back(BsonValue(filter).wrapped("$match"));
  }
  stages.emplace_back(BCON_NEW("$sort", "{", "_id", BCON_INT32(1), "}"));
  const Bson name(BCON_NEW("$literal", "{", "db", BCON_UTF8(collection.schema.c_str()), "coll", BCON_UTF8(collection.name.c_str()), "}"));
  const Bson id(BCON_NEW("_id", "$_id", "copyingData", BCON_BOOL(true)));
  stages.emplace_back(BCON_NEW("$replaceWith", "{", "_id", BCON_DOCUMENT(id.get()), "operationType", "insert", "documentKey", "{", "_id",
                               "$_id", "}", "fullDocument", "$$ROOT", "ns", BCON_DOCUMENT(name.get()), "}"));
  // Debezium's filters select only changes. Any other stage may hide a field, which the copy must not reveal.
  for (Bson& stage : settings_.stages()) {
    if (!settings_.is_debezium() || !BsonValue(stage)["$match"].exists()) stages.push_back(std::move(stage));
  }

  Bson request = aggregate_request(collection.name, stages);
  read_majority_after(request, position.copy_time);  // without the time, it could miss a write that precedes the token
  return {*session_, collection.schema, std::move(request)};
}

}  // namespace sluice::mongodb_source
