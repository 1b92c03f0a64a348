// SPDX-License-Identifier: Apache-2.0
#include "collection_filter.hpp"

#include <sluice/json_writer.hpp>

namespace sluice::mongodb_source {

CollectionFilter::CollectionFilter(const DebeziumOptions& options)
    : options_(options),
      included_databases_(options.included_databases, "/debezium/database_include_list"),
      excluded_databases_(options.excluded_databases, "/debezium/database_exclude_list"),
      included_collections_(options.included_collections, "/debezium/collection_include_list"),
      excluded_collections_(options.excluded_collections, "/debezium/collection_exclude_list") {}

bool CollectionFilter::selects_database(const std::string& name) const {
  if (name == "admin" || name == "config" || name == "local") return false;
  return (included_databases_.empty() || included_databases_.matches(name)) && !excluded_databases_.matches(name);
}

bool CollectionFilter::selects(const Collection& collection) const {
  const std::string name = collection.schema + '.' + collection.name;
  if (name == options_.signal_collection) return true;
  return selects_database(collection.schema) && !collection.name.starts_with("system.") &&
         (included_collections_.empty() || included_collections_.matches(name)) && !excluded_collections_.matches(name);
}

Bson CollectionFilter::match_stage() const {
  constexpr std::string_view kDatabase = R"("$ns.db")";
  constexpr std::string_view kName = R"({"$concat":["$ns.db",".","$ns.coll"]})";
  std::string text;
  JsonWriter json(text, JsonWriter::Text::kUnchecked);
  const auto write_any = [&json](std::string_view input, const std::vector<std::string>& expressions, bool if_empty) {
    json.begin_object().key("$or").begin_array().boolean(expressions.empty() && if_empty);
    for (const std::string& expression : expressions) {
      json.begin_object().key("$regexMatch").begin_object().key("input").raw(input);
      json.key("regex").string("^(?:" + expression + ")\\z").key("options").string("i").end_object().end_object();
    }
    json.end_array().end_object();
  };
  const auto write_none = [&](std::string_view input, const std::vector<std::string>& expressions) {
    json.begin_object().key("$not");
    write_any(input, expressions, /*if_empty=*/false);
    json.end_object();
  };
  json.begin_object().key("$match").begin_object().key("$expr").begin_object().key("$or").begin_array();
  json.begin_object().key("$eq").begin_array().raw(kName);
  json.begin_object().key("$literal").string(options_.signal_collection).end_object();
  json.end_array().end_object();
  json.begin_object().key("$and").begin_array();
  write_any(kDatabase, options_.included_databases, /*if_empty=*/true);
  write_any(kName, options_.included_collections, /*if_empty=*/true);
  write_none(kDatabase, options_.excluded_databases);
  write_none(kName, options_.excluded_collections);
  json.end_array().end_object();
  json.end_array().end_object().end_object().end_object();
  Bson stage(bson_new_from_json(reinterpret_cast<const std::uint8_t*>(text.data()), std::ssize(text), nullptr));
  if (stage.get() == nullptr) throw ConfigError("/debezium", "an include or exclude list is not valid text");
  return stage;
}

}  // namespace sluice::mongodb_source
