// SPDX-License-Identifier: Apache-2.0
#include "collection_filter.hpp"

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>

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
  const auto any = [](std::string_view input, const std::vector<std::string>& expressions, bool if_empty) {
    std::string terms = expressions.empty() && if_empty ? "true" : "false";
    for (const std::string& expression : expressions) {
      terms += fmt::format(R"(,{{"$regexMatch":{{"input":{},"regex":{},"options":"i"}}}})", input,
                           cdc::json_quote("^(?:" + expression + ")\\z"));
    }
    return fmt::format(R"({{"$or":[{}]}})", terms);
  };
  const std::string text =
      fmt::format(R"({{"$match":{{"$expr":{{"$or":[{{"$eq":[{},{{"$literal":{}}}]}},{{"$and":[{},{},{{"$not":{}}},{{"$not":{}}}]}}]}}}}}})",
                  kName, cdc::json_quote(options_.signal_collection), any(kDatabase, options_.included_databases, true),
                  any(kName, options_.included_collections, true), any(kDatabase, options_.excluded_databases, false),
                  any(kName, options_.excluded_collections, false));
  Bson stage(bson_new_from_json(reinterpret_cast<const std::uint8_t*>(text.data()), std::ssize(text), nullptr));
  if (stage.get() == nullptr) throw ConfigError("/debezium", "an include or exclude list is not valid text");
  return stage;
}

}  // namespace sluice::mongodb_source
