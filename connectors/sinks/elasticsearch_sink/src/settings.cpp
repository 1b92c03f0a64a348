// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <algorithm>

#include <sluice/mirror/table_target.hpp>
#include <sluice/name_template.hpp>
#include <sluice/utf8.hpp>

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
  b.optional("time_field", &Settings::time_field, "", {.min = 0, .max = 255},
             "Field that gets the record's time, unless the document has it. A mirror and a copy of an index get none.");
  b.optional("default_id", &Settings::default_id, DefaultId::kPosition,
             "The ID without `id`. `kafka` is `TOPIC+PARTITION+OFFSET`, which repeats if the topic is created again.");
  b.optional("key_format", &Settings::key_format, KeyFormat::kText,
             R"(With `json` and `id = "{key}"`, the key is a JSON string or integer, whose value is the ID.)");
  b.optional("on_tombstone", &Settings::on_tombstone, OnTombstone::kAuto,
             "What a tombstone does. Except with `auto`, an empty or `null` payload is one too, and `delete` ignores one without a key.");
  b.optional(
      "mapping", &Settings::mapping, Mapping::kDynamic,
      "With `connect_schema`, payloads are JsonConverter's `schema` and `payload`, and an index without a mapping gets the schema's.");
  bind_table_key(
      b, kNativeTypes,
      "Map the fields of a new or empty index by the source's column types. The sink maps nothing if the index's `dynamic` is false "
      "or strict. A data stream, or an index that already had documents, gets the JSON unchanged. With a `pipeline`, the server "
      "infers the types. Outside a mirror, a field keeps its type when its source column changes.");
  bind_table_key(b, kInferTypes, kInferTypesDescription);
  b.optional("nested_text", &Settings::nested_text, false,
             "With `infer_types`, map the strings in an event's objects as `text` with `.keyword`, instead of as `keyword`. A mirror of "
             "MongoDB then also finds words, and sorts decimals and dates by value.");
  bind_table_key(b, kUnsignedIntegers,
                 "With `native_types`, map a new field for MySQL's `BIGINT UNSIGNED` as `unsigned_long` instead of `double`. That needs "
                 "OpenSearch 2.8 or Elasticsearch 7.10.");
  b.optional("pipeline", &Settings::pipeline, "", {.min = 0, .max = 255}, "Ingest pipeline, in `insert` and `data_stream` mode.");
  bind_table_key(b, kApplyTruncates, "In `cdc` mode, truncate events and snapshots remove documents.");
  bind_table_key(b, kKeepExistingRows, kKeepExistingRowsDescription);
  bind_table_key(b, kFollowMigrations,
                 "In `cdc` mode, rename and drop fields, and rename or replace indexes, when the source changes a table.");
  b.optional("checkpoint_index", &Settings::checkpoint_index, "sluice_checkpoints", {.min = 1, .max = 255},
             "Index for the sink's state, such as a mirror's progress. Its name also begins those of the indexes that collect reloads.");
  bind_gaps(b);
  b.optional("api_key", &Settings::api_key, Secret(), {.min = 0, .max = 4096}, "Elasticsearch API key, in its Base64 `encoded` form.");
  b.optional("token", &Settings::token, Secret(), {.min = 0, .max = 16'384}, "Fixed bearer token, such as a service account's.");
  b.optional("sigv4", &Settings::sigv4, false, "Sign requests for Amazon OpenSearch Service, with the credentials of `aws`.");
  b.section("aws", &Settings::aws, "AWS credentials, region and role.");
  bind_bulk_keys(b, 5 * kMiB);
}

void Settings::validate() const {
  validate_bulk("api_key", api_key);
  validate_credentials("token", token);
  if (!api_key.empty() && !token.empty()) throw ConfigError("/token", "set either token or api_key");
  if (sigv4 && (!api_key.empty() || !token.empty() || !username.empty() || find_http_header(headers, "Authorization") != nullptr))
    throw ConfigError("/sigv4", "a signed request cannot have another login",
                      "remove username, api_key, token or the Authorization header");
  if (!sigv4 &&
      (aws.provider != aws::ProviderKind::kAuto || !(aws.region + aws.access_key_id + aws.profile + aws.file + aws.role_arn).empty()))
    throw ConfigError("/aws", "the aws table has no effect without sigv4", "set sigv4 = true");
  if (const std::string origin = parse_url(url).origin;
      origin.find(".aoss.") != std::string::npos &&
      (origin.find(".amazonaws.com") != std::string::npos || origin.find(".on.aws:") != std::string::npos))
    throw ConfigError("/url", "Amazon OpenSearch Serverless is not supported", "use a domain of Amazon OpenSearch Service");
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
  NameTemplate::refuse("/time_field", time_field);
  if (time_field.starts_with('_') || time_field.find('.') != std::string::npos)
    throw ConfigError("/time_field", "the name cannot start with an underscore or contain a dot", "use a name such as @timestamp");
  if (mode == Mode::kDataStream && !time_field.empty() && time_field != kStreamTimeField)
    throw ConfigError("/time_field", "a data stream has its time in @timestamp", "remove `time_field`");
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
  if (key_format == KeyFormat::kJson && id != "{key}") throw ConfigError("/key_format", R"(key_format = "json" requires id = "{key}")");
  if (mapping != Mapping::kDynamic && !text_field.empty()) throw ConfigError("/mapping", "a schema's mapping does not allow payload_field");
  if (mode == Mode::kCdc && default_id != DefaultId::kPosition) throw ConfigError("/default_id", "cdc mode does not allow default_id");
  if (mode == Mode::kCdc && on_tombstone != OnTombstone::kAuto) throw ConfigError("/on_tombstone", "cdc mode ignores all tombstones");
  if (mode == Mode::kDataStream && on_tombstone == OnTombstone::kDelete)
    throw ConfigError("/on_tombstone", "a data stream allows no deletes");
  if ((mode == Mode::kCdc || mode == Mode::kDataStream) && mapping != Mapping::kDynamic) {
    throw ConfigError("/mapping", "a schema's mapping requires insert or upsert mode");
  }
  if (mode == Mode::kCdc) mirror::validate_table_template("/index", index);
  if (mode != Mode::kCdc && apply_truncates) throw ConfigError("/apply_truncates", "apply_truncates requires cdc mode");
}

std::string Settings::alias() const {
  return replace_each(index, "{plain_name}", "{topic}");
}

std::string replace_each(std::string text, std::string_view from, std::string_view to) {
  for (std::size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) text.replace(at, from.size(), to);
  return text;
}

void check_index_name(const Settings& settings, const std::string& index) {
  if (!is_index_name(index))
    throw RecordError("record.invalid_name", "invalid index name: " + index.substr(0, 255), {.hint = kIndexNameRule});
  if (index == settings.checkpoint_index) throw RecordError("record.invalid_name", index + " is the checkpoint_index");
}

void lower_ascii(std::string& index) {
  for (char& c : index) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
}

bool is_index_name(std::string_view name) {
  return !name.empty() && name.size() <= 255 && name.find_first_of("._-+") != 0 &&
         name.find_first_of(R"(\/*?"<>|,#:)") == std::string_view::npos && is_utf8(name) &&
         std::ranges::none_of(name, [](char c) { return static_cast<unsigned char>(c) <= ' '; });
}

}  // namespace sluice::elasticsearch_sink
