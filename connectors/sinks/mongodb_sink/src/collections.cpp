// SPDX-License-Identifier: Apache-2.0
#include "collections.hpp"

#include <fmt/format.h>

#include "markers.hpp"

namespace sluice::mongodb_sink {
namespace {

constexpr std::size_t kCachedCollectionsMax = 4096;

Document list_collection(Client& client, const std::string& name, bool with_options) {
  return client.command(list_request(name, with_options));
}

Document native_types_marker(const std::string& name) {
  return single("_id", "native_types/" + name);
}

bool covers(const Document& resource, const std::string& database, const std::string& collection) {
  const std::string db = resource.text("db");
  const std::string name = resource.text("collection");
  return (db.empty() || db == database) && (name.empty() || collection.empty() || name == collection);
}

// An empty `collection` means any of the database. Without a login there is nothing to check.
void check_insert_privilege(Client& client, const std::string& database, const std::string& collection) {
  const Document status = client.command(Document(BCON_NEW("connectionStatus", BCON_INT32(1), "showPrivileges", BCON_BOOL(true))));
  if (!status.child("authInfo.authenticatedUsers.0")) return;
  for (int i = 0;; ++i) {
    const auto privilege = status.child(fmt::format("authInfo.authenticatedUserPrivileges.{}", i).c_str());
    if (!privilege && i == 0) return;  // a compatible server may not list privileges
    if (!privilege) break;
    const auto resource = privilege->child("resource");
    for (int j = 0; resource && covers(*resource, database, collection); ++j) {
      const std::string action = privilege->text(fmt::format("actions.{}", j).c_str());
      if (action == "insert" || action == "update" || action == "anyAction") return;
      if (action.empty()) break;
    }
  }
  throw ConnectorError("mongodb.server",
                       fmt::format("the user is not authorized to write to {}.{}", database, collection.empty() ? "*" : collection),
                       {.hint = "Grant the role readWrite."});
}

}  // namespace

Document list_request(const std::string& name, bool with_options) {
  Document request(
      BCON_NEW("listCollections", BCON_INT32(1), "nameOnly", BCON_BOOL(!with_options), "authorizedCollections", BCON_BOOL(true)));
  request.add("filter", single("name", name));
  return request;
}

void mark_native_types(Client& client, const Settings& settings, const std::string& name) {
  write_marker(client, settings, Action::kReplace, native_types_marker(name), "native_types");
}

// No view records which topic has a name with a prefix or a suffix, so neither topic may write to it.
void Collections::refuse_shared_name(const Batch::Location& origin) {
  const std::string& pattern = settings_.collection;
  if (origin.topic == checked_topic_ || pattern.find("{plain_name}") == std::string::npos || pattern.find("topic}") != std::string::npos)
    return;
  const std::string plain = plain_name("", origin.topic);
  const auto rival = topics_.find_rival(origin, pattern, [&](std::string_view stream, std::string_view topic) {
    return plain_name("", topic) == plain && !settings_.topic_collections.contains(kafka_name(stream, topic));
  });
  if (rival) throw shared_collection(*rival, origin.topic, name_);
  checked_topic_ = origin.topic;
}

const std::string& Collections::name_for(Client& client, const Batch& batch, const Record& record, std::string_view fallback) {
  const auto& by_topic = settings_.topic_collections;
  if (const auto own = by_topic.empty() ? by_topic.end() : by_topic.find(kafka_topic_of(batch, record)); own != by_topic.end()) {
    name_ = own->second;
  } else if (settings_.collection.empty()) {
    name_ = fallback;
  } else {
    template_.render(batch, record, name_);
    if (settings_.collection == "{plain_name}" && settings_.is_target_name(fallback)) {
      name_ = plain_names_.claim(client, name_, std::string(fallback), topics_);
    } else {
      refuse_shared_name(batch.origin_of(record));
    }
  }
  if (!settings_.is_target_name(name_)) reject_record(fmt::format("\"{}\" cannot be a target collection", name_.substr(0, 255)));
  return name_;
}

const Collection& Collections::find(Client& client, const std::string& name) {
  if (const auto found = cache_.find(name); found != cache_.end()) return found->second;
  const std::string type = list_collection(client, name, false).text("cursor.firstBatch.0.type");
  Collection collection{
      .name = name, .is_time_series = type == "timeseries", .date_fields = settings_.date_fields, .was_missing = type.empty()};
  const bool inserts = settings_.mode == Mode::kBson ? settings_.bson.write == Write::kInsert : settings_.mode == Mode::kInsert;
  if (type == "view" || (collection.is_time_series && (!inserts || !settings_.payload_field.empty()))) {
    const std::string text =
        name + (type == "view" ? " is a view" : " is a time series collection, which needs insert mode and JSON payloads");
    if (depends_on_record()) throw TransientError("mongodb.server", text);
    throw ConnectorError("mongodb.server", text);
  }
  if (collection.is_time_series) {
    collection.date_fields.push_back(list_collection(client, name, true).text("cursor.firstBatch.0.options.timeseries.timeField"));
  }
  if (type.empty()) plain_names_.create_view(client, name);
  if (cache_.size() >= kCachedCollectionsMax) cache_.clear();
  return cache_.emplace(name, std::move(collection)).first->second;
}

// Every worker stores the marker before its first document, so the marker is read after the collection.
bool Collections::has_native_types(Client& client, const std::string& name) {
  std::optional<bool>& known = cache_.at(name).has_native_types;
  if (known) return *known;
  const bool is_empty = !client.find_one(name, {});
  if (is_empty) mark_native_types(client, settings_, name);
  known = is_empty || client.find_one(settings_.checkpoint_collection, native_types_marker(name));
  return *known;
}

const InferredFields* Collections::infer(Client& client, const std::string& name, const TableSchema* declared, JsonValue row) {
  Collection& collection = cache_.at(name);
  if (!collection.inferred) collection.inferred.emplace(client, settings_, name, collection.was_missing);
  if (!collection.inferred->is_enabled()) return nullptr;
  collection.inferred->learn(client, settings_, declared, row);
  return &*collection.inferred;
}

const IdForm& Collections::id_form(Client& client, const std::string& name, std::span<const TableColumn> columns, bool deletes) {
  Collection& collection = cache_.at(name);
  if (!deletes && !collection.has_chosen_ids) {
    collection.ids = IdForm::choose(
        client, settings_, name,
        {.columns = columns, .has_native_types = collection.has_native_types.value_or(false), .is_new = collection.was_missing});
    collection.has_chosen_ids = true;
  }
  if (!collection.ids) collection.ids = IdForm::stored(client, settings_, name);
  return *collection.ids;
}

void Collections::check(Client& client) {
  // Unlike ping, this fails without a login.
  (void)list_collection(client, settings_.checkpoint_collection, false);
  const std::string name = depends_on_record() ? "" : template_.example();
  check_insert_privilege(client, settings_.database, name);
  if (!name.empty()) (void)find(client, name);
}

}  // namespace sluice::mongodb_sink
