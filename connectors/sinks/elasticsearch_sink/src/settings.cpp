// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <algorithm>

#include <sluice/name_template.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/cdc/topic_tracker.hpp"

namespace sluice::elasticsearch_sink {

void Settings::bind(Binding<Settings>& b) {
  b.required<std::string>("url", &Settings::url, {.min = 1, .max = 2048}, "Base URL of a node or load balancer.");
  b.optional("failover_urls", &Settings::failover_urls, {}, {.min = 0, .max = 64},
             "Other nodes of the same cluster. The sink moves to the next one when a node is unreachable.");
  b.required("index", &Settings::index, {.min = 1, .max = 1024}, "Name template of the index, alias or data stream.");
  b.optional("mode", &Settings::mode, Mode::kInsert, "How records become documents.");
  b.value_alias("mode", "index", "insert");
  b.optional("id", &Settings::id, "", {.min = 0, .max = 1024},
             "Name template of the document ID, such as `{key}`. Empty means the record's position in the log.");
  b.optional("pipeline", &Settings::pipeline, "", {.min = 0, .max = 255}, "Ingest pipeline, in `insert` and `data_stream` mode.");
  b.optional("apply_truncates", &Settings::apply_truncates, false, "In `cdc` mode, a truncate event deletes every document of the index.");
  b.optional("checkpoint_index", &Settings::checkpoint_index, "sluice_checkpoints", {.min = 1, .max = 255},
             "Index that tracks repeated events and incomplete tables in `cdc` mode.");
  bind_gaps(b);
  b.optional("api_key", &Settings::api_key, Secret(), {.min = 0, .max = 4096}, "Elasticsearch API key, in its Base64 `encoded` form.");
  b.optional("token", &Settings::token, Secret(), {.min = 0, .max = 16'384}, "Fixed bearer token, such as a service account's.");
  bind_bulk_keys(b, 5 * kMiB);
}

void Settings::validate() const {
  validate_bulk("api_key", api_key);
  validate_credentials("token", token);
  if (!api_key.empty() && !token.empty()) throw ConfigError("/token", "set either token or api_key");
  for (std::size_t i = 0; i < failover_urls.size(); ++i) {
    BulkSettings node;
    node.url = failover_urls[i];
    try {
      node.validate_bulk();
    } catch (const ConfigError& error) {
      throw ConfigError("/failover_urls/" + std::to_string(i), error.outcome().text, error.outcome().hint);
    }
    NameTemplate::refuse("/failover_urls/" + std::to_string(i), node.url);
  }
  NameTemplate::refuse("/url", url);
  NameTemplate::refuse("/pipeline", pipeline);
  NameTemplate::refuse("/checkpoint_index", checkpoint_index);
  if (!is_index_name(checkpoint_index) || std::ranges::any_of(checkpoint_index, [](char c) { return c >= 'A' && c <= 'Z'; })) {
    throw ConfigError("/checkpoint_index", "the index name is invalid or not in lower case", kIndexNameRule);
  }
  validate_gaps();
  if (!is_index_name(NameTemplate("/index", index).example())) throw ConfigError("/index", "the index name is invalid", kIndexNameRule);
  if (!id.empty() && !NameTemplate("/id", id).uses_content()) {
    throw ConfigError("/id", "records would overwrite each other, because they get the same ID",
                      "use {key}, {field.NAME} or {header.NAME}");
  }
  if (mode == Mode::kUpsert && id.empty()) throw ConfigError("/mode", "upsert mode requires id", R"(for example, id = "{key}")");
  if ((mode == Mode::kUpsert || mode == Mode::kCdc) && !pipeline.empty()) {
    throw ConfigError("/pipeline", "the server does not run a pipeline on the partial updates of upsert and cdc mode",
                      "use insert mode, or replace the pipeline with transforms");
  }
  if (mode == Mode::kCdc && !(id.empty() && text_field.empty())) throw ConfigError("/mode", "cdc mode allows neither id nor payload_field");
  for (std::size_t at = index.find('{'); mode == Mode::kCdc && at != std::string::npos; at = index.find('{', at + 1)) {
    if (const auto rest = std::string_view(index).substr(at); rest.starts_with("{stream}") || rest.starts_with("{topic}")) continue;
    throw ConfigError("/index", "in cdc mode, all changes of a row must reach one index", "use only {stream} and {topic}");
  }
  if (mode != Mode::kCdc && apply_truncates) throw ConfigError("/apply_truncates", "apply_truncates requires cdc mode");
}

bool is_index_name(std::string_view name) {
  return !name.empty() && name.size() <= 255 && name.find_first_of("._-+") != 0 &&
         name.find_first_of(R"(\/*?"<>|,#:)") == std::string_view::npos && is_utf8(name) &&
         std::ranges::none_of(name, [](char c) { return static_cast<unsigned char>(c) <= ' '; });
}

}  // namespace sluice::elasticsearch_sink
