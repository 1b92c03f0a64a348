// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <chrono>

#include <sluice/mirror/table_target.hpp>
#include <sluice/utf8.hpp>

#include "client.hpp"

namespace sluice::mongodb_sink {

void BsonSettings::bind(Binding<BsonSettings>& b) {
  b.optional("id", &BsonSettings::id, IdSource::kObjectId,
             "Source of the `_id` of a document that has none. `object_id`, `uuid` and `binary_uuid` are derived from the record's "
             "position, so they are the same in a replay, and predictable. `position` is TOPIC#PARTITION#OFFSET; if a transform splits "
             "a record, the parts after the first add #1, #2 and so on. `key` is the whole key, `key_id` the key's `_id`, and "
             "`value_id` the value's. `key_fields` and `value_fields` are a document of the paths in `id_fields`.");
  b.optional("id_fields", &BsonSettings::id_fields, {}, {.min = 0, .max = 256},
             "Paths that `key_fields` and `value_fields` copy into the `_id`.");
  b.optional("overwrite_id", &BsonSettings::overwrite_id, false, "Apply `id` to a document that has an `_id` too.");
  b.optional("write", &BsonSettings::write, Write::kReplace,
             "Replace an existing document, reject the record, or set the record's fields. "
             "`update_with_timestamps` also sets `_modifiedTS` and `_insertedTS`. With `insert`, a record that supplies its own `_id` "
             "is dead-lettered when it is resent after a crash.");
  b.optional("business_key", &BsonSettings::business_key, false,
             "Find the document by the fields inside the `_id`, and do not store that `_id`.");
  b.optional("delete_on_tombstone", &BsonSettings::delete_on_tombstone, false,
             "A tombstone deletes its key's document instead of being rejected.");
}

void BsonSettings::validate() const {
  const bool is_from_key = id == IdSource::kKey || id == IdSource::kKeyId || id == IdSource::kKeyFields;
  if (id_fields.empty() == (id == IdSource::kKeyFields || id == IdSource::kValueFields))
    throw ConfigError("/id_fields", "`id_fields` is required if `id` is key_fields or value_fields, and does not apply otherwise");
  if (business_key && write == Write::kInsert) throw ConfigError("/business_key", "`business_key` does not apply to inserts");
  if (delete_on_tombstone && (!is_from_key || business_key))
    throw ConfigError("/delete_on_tombstone", "a delete needs an `id` from the key, and no `business_key`");
}

void Settings::bind(Binding<Settings>& b) {
  b.required("url", &Settings::uri, "Connection string, starting with `mongodb://` or `mongodb+srv://`.");
  b.alias("uri", "url");
  b.required("database", &Settings::database, {.min = 1, .max = 63}, "Target database.");
  b.optional("collection", &Settings::collection, "",
             "Name template of the collection. Defaults to the event's table in `cdc` mode, else to the topic name.");
  b.optional("topic_collections", &Settings::topic_collections, {}, {.min = 0, .max = 1000},
             "Collections of single topics, by Kafka name. They take precedence over `collection`. Not for `cdc` mode.");
  b.optional("mode", &Settings::mode, Mode::kInsert,
             "Insert each record, upsert it by key, apply it as a change event, or write its BSON.");
  b.section("bson", &Settings::bson, "Settings of the mode `bson`.");
  b.optional("username", &Settings::user, "", "User name. Overrides the one in `url`.");
  b.alias("user", "username");
  b.optional("password", &Settings::password, Secret(), "Password. Overrides the one in `url`.");
  b.optional("payload_field", &Settings::payload_field, "",
             "Store the payload in this field, as a string or binary data, instead of parsing it.");
  b.optional("date_fields", &Settings::date_fields, {}, {.min = 0, .max = 256},
             "Paths of the fields that are stored as dates, from ISO 8601 text or Unix milliseconds. "
             "A path such as `items.at` also reaches into arrays, but not into a source database's JSON column. Text without a zone is "
             "in UTC, and digits below a millisecond are dropped. Without `native_types`, `sluice mirror verify` then reports a row "
             "as different.");
  bind_table_key(b, kNativeTypes, "Choose BSON types by the source's column types, in collections that are new or empty.");
  b.optional("native_ids", &Settings::native_ids, false,
             "With `native_types`, a key that is a UUID, a decimal, a date or binary data has that type in the `_id` of a new collection.");
  bind_table_key(b, kInferTypes, kInferTypesDescription);
  bind_table_key(b, kApplyTruncates, "In `cdc` mode, truncate events and snapshots remove documents.");
  bind_table_key(b, kKeepExistingRows, kKeepExistingRowsDescription);
  bind_table_key(b, kFollowMigrations, "In `cdc` mode, rename and drop fields, and rename collections, when the source does.");
  b.optional("checkpoint_collection", &Settings::checkpoint_collection, "sluice_checkpoints", {.min = 1, .max = 120},
             "Collection for the sink's state, such as a mirror's progress and each collection's types.");
  bind_gaps(b);
  b.optional("timeout", &Settings::timeout, std::chrono::minutes(1), {Duration{10}, std::chrono::hours(1)},
             "Longest wait for one response. `socketTimeoutMS` in `url` overrides it.");
  b.section("tls", &Settings::tls, "TLS settings. A file here, `tls=true` in the URL and `mongodb+srv` each imply `enabled`.");
  bind_connect(b, &Settings::connect);
}

bool Settings::is_target_name(std::string_view name) const {
  constexpr std::size_t kNamespaceBytesMax = 255;
  return !name.empty() && database.size() + name.size() < kNamespaceBytesMax && !name.starts_with("system.") && !name.starts_with('.') &&
         name.find_first_of(std::string_view("$\0", 2)) == name.npos && name != checkpoint_collection && is_utf8(name);
}

void Settings::validate() const {
  (void)make_uri(*this);
  if (database.find_first_of("/\\. \"$") != std::string::npos)
    throw ConfigError("/database", R"(a database name has no space or any of /\."$)");
  NameTemplate::refuse("/database", database);
  NameTemplate::refuse("/checkpoint_collection", checkpoint_collection);
  validate_gaps();
  if (mode == Mode::kCdc) mirror::validate_table_template("/collection", collection);
  for (const std::string& path : date_fields) {
    if (path.empty() || path == "_id" || path.starts_with("_id.")) throw ConfigError("/date_fields", "a path is empty or names the _id");
  }
  if (!date_fields.empty() && !payload_field.empty())
    throw ConfigError("/date_fields", "`date_fields` does not apply with `payload_field`");
  if (!collection.empty() && !is_target_name(collection_template().example()))
    throw ConfigError("/collection", "the name is reserved, is too long or contains $");
  for (const auto& [topic, name] : topic_collections) {
    if (mode == Mode::kCdc) throw ConfigError("/topic_collections", "`topic_collections` does not apply in cdc mode");
    if (!is_target_name(name))
      throw ConfigError("/topic_collections", "the collection of " + topic + " is reserved, is too long or contains $");
  }
  if (mode != Mode::kBson && bson != BsonSettings()) throw ConfigError("/bson", "these settings need mode = \"bson\"");
  if (mode == Mode::kBson && (!payload_field.empty() || !date_fields.empty()))
    throw ConfigError("/mode", "`payload_field` and `date_fields` do not apply in bson mode");
  if (payload_field == "_id" || payload_field.starts_with('$')) throw ConfigError("/payload_field", "the field name is reserved");
  if (mode == Mode::kCdc && !payload_field.empty()) throw ConfigError("/payload_field", "`payload_field` does not apply in cdc mode");
}

}  // namespace sluice::mongodb_sink
