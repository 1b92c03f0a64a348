// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <chrono>

#include <sluice/mirror/table_target.hpp>
#include <sluice/utf8.hpp>

#include "client.hpp"

namespace sluice::mongodb_sink {

void Settings::bind(Binding<Settings>& b) {
  b.required("url", &Settings::uri, "Connection string, starting with `mongodb://` or `mongodb+srv://`.");
  b.alias("uri", "url");
  b.required("database", &Settings::database, {.min = 1, .max = 63}, "Target database.");
  b.optional("collection", &Settings::collection, "",
             "Name template of the collection. Defaults to the event's table in `cdc` mode, else to the topic name.");
  b.optional("mode", &Settings::mode, Mode::kInsert, "Insert each record, upsert it by key, or apply it as a change event.");
  b.optional("username", &Settings::user, "", "User name. Overrides the one in `url`.");
  b.alias("user", "username");
  b.optional("password", &Settings::password, Secret(), "Password. Overrides the one in `url`.");
  b.optional("payload_field", &Settings::payload_field, "",
             "Store the payload in this field, as a string or binary data, instead of parsing it.");
  b.optional("date_fields", &Settings::date_fields, {}, {.min = 0, .max = 256},
             "Paths of the fields that are stored as dates, from ISO 8601 text or Unix milliseconds.");
  b.optional("apply_truncates", &Settings::apply_truncates, true, "In `cdc` mode, truncate events and snapshots remove documents.");
  b.optional("follow_migrations", &Settings::follow_migrations, false,
             "In `cdc` mode, rename and drop fields, and rename collections, when the source does.");
  b.optional("checkpoint_collection", &Settings::checkpoint_collection, "sluice_checkpoints", {.min = 1, .max = 120},
             "Collection for the mirror's state in `cdc` mode.");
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
  if (payload_field == "_id" || payload_field.starts_with('$')) throw ConfigError("/payload_field", "the field name is reserved");
  if (mode == Mode::kCdc && !payload_field.empty()) throw ConfigError("/payload_field", "`payload_field` does not apply in cdc mode");
}

}  // namespace sluice::mongodb_sink
