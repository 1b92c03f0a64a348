// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <chrono>

#include <sluice/paging/json_response.hpp>

namespace sluice::elasticsearch_source {

void Settings::bind(Binding<Settings>& b) {
  using namespace std::chrono_literals;
  bind_api(b);
  b.required("index", &Settings::index, {1, 2048}, "Index, alias or data stream. Wildcards and commas select several.");
  b.optional("query", &Settings::query, kMatchAll, "A clause of the query DSL that selects the documents.");
  b.optional("api_key", &Settings::api_key, Secret(), "Elasticsearch API key, in its Base64 `encoded` form.");
  b.optional("rows", &Settings::rows, false, "Send typed rows with the key `_id`, instead of each `_source` alone.");
  b.optional("index_in_key", &Settings::index_in_key, false, "Add the column `_index` to the key, for indexes that share IDs.");
  b.optional("keep_source", &Settings::keep_source, false,
             "With `rows`, leave the values as they are stored, and send their mappings. A job sets it for `elasticsearch_sink`.");
  b.optional(
      "check_keys", &Settings::check_keys, false,
      "Warn if documents share an ID, lack stored fields or, without `rows`, are updated. A job sets it for a sink that stores tables.");
  bind_paging(b, {.page_size = 1000});
  b.normalize([](Settings& settings) {
    require_several_requests(settings.max_requests_per_second);
    settings.validate_credentials("api_key", settings.api_key);
    if (!settings.api_key.empty()) settings.headers["Authorization"] = Secret("ApiKey " + std::string(settings.api_key.reveal()));
    if (settings.index_in_key && !settings.rows) throw ConfigError("/index_in_key", "only rows have a key column", "set `rows = true`");
    try {
      JsonDocument document;
      (void)document.parse(settings.query);
    } catch (const RecordError& error) {
      throw ConfigError("/query", error.what());
    }
  });
}

}  // namespace sluice::elasticsearch_source
