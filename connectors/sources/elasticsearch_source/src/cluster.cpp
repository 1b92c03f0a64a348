// SPDX-License-Identifier: Apache-2.0
#include "cluster.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <sluice/json_writer.hpp>
#include <sluice/paging/json_response.hpp>

namespace sluice::elasticsearch_source {
namespace {

// A closed index in an alias or a list would otherwise fail the request.
constexpr std::pair kSkipClosed{"ignore_unavailable", "true"};
constexpr std::pair kNoPartialResults{"allow_partial_search_results", "false"};
constexpr std::size_t kDocValueFieldsMax = 100;  // the default of index.max_docvalue_fields_search

[[noreturn]] void throw_incomplete(const std::string& text, const char* hint = "if it lasts, check the cluster's health") {
  throw ConnectorError("elasticsearch.incomplete_result", text, {.hint = hint});
}

// These failures come with status 200.
void require_complete(const JsonResponse& response) {
  const JsonValue body = response.json();
  if (body["timed_out"].as_bool() == true || body["terminated_early"].as_bool() == true)
    throw_incomplete("the server ended a search early");
  if (require_int64(body["_shards"], "failed") == 0) return;
  std::string text = "a shard failed: ";
  body["_shards"].append_json(text);
  throw_incomplete(text);
}

// The default depends on the index's mode and version, so only the server knows it.
void require_sequence_numbers(JsonValue index) {
  const JsonValue chosen = index["settings"]["index"]["disable_sequence_numbers"];
  if ((chosen.exists() ? chosen : index["defaults"]["index"]["disable_sequence_numbers"]).text() != "true") return;
  throw FatalError("elasticsearch.no_sequence_numbers",
                   "the index " + std::string(index.key()) + " has no sequence numbers, so the source cannot find its unread documents",
                   {.hint = "Leave it out of `index`, or reindex it into an index with index.disable_sequence_numbers set to false. "
                            "For a data stream, also set that in its index template."});
}

Shard shard_of(JsonValue stats, const std::string& index, const std::string& number) {
  for (const JsonValue copy : stats["indices"][index]["shards"][number]) {
    if (copy["routing"]["primary"].as_bool() != true || copy["routing"]["state"].text() == "INITIALIZING") continue;
    // With OpenSearch's segment replication, a refresh does not reach the replicas. A restore starts a new history.
    return {.index = index,
            .preference = "_shards:" + number + (copy["segments"]["segment_replication"].exists() ? "|_primary" : ""),
            .name = require_text(stats["indices"][index], "uuid") + '/' + number + '/' +
                    require_text(copy["commit"]["user_data"], "history_uuid"),
            .end = require_int64(copy["seq_no"], "global_checkpoint") + 1,
            .has_deletes = copy["indexing"]["delete_total"].as_int64() != 0};
  }
  throw_incomplete("shard " + number + " of the index " + index + " is unavailable");
}

void write_index_clause(const std::string& index, JsonWriter& json) {
  json.begin_object().key("term").begin_object().key("_index").string(index).end_object().end_object();
}

// `fields` parses the `_source` again, and fails the search for a number with a fraction, so doc values are preferred.
void write_date_fields(std::span<const DateField> dates, JsonWriter& json) {
  std::map<std::string_view, std::vector<std::string_view>> lists;
  for (const DateField& date : dates) {
    const bool is_stored = date.has_doc_values && lists["docvalue_fields"].size() < kDocValueFieldsMax;
    lists[is_stored ? "docvalue_fields" : "fields"].push_back(date.name);
  }
  for (const auto& [option, names] : lists) {
    json.key(option).begin_array();
    for (const std::string_view name : names)
      json.begin_object().key("field").string(name).key("format").string("strict_date_optional_time_nanos").end_object();
    json.end_array();
  }
}

}  // namespace

std::int64_t sequence_number(JsonValue hit) {
  return require_int64(hit, "_seq_no");
}

void Cluster::probe() {
  (void)list();
  (void)search({.index = "-", .preference = "_local"}, 0, 0, {}, /*with_source=*/false);
}

// The statistics alone omit unavailable shards.
Indexes Cluster::list() {
  const std::string path = url_encode(settings_.index);
  const JsonResponse found =
      api_.get_json(path + "/_settings/index.uuid,index.number_of_shards,index.verified_before_close,index.disable_sequence_numbers",
                    {{"expand_wildcards", "open,closed"}, {"include_defaults", "true"}});
  const JsonResponse stats = api_.get_json(path + "/_stats/segments,indexing", {{"level", "shards"}, kSkipClosed});
  Indexes indexes;
  for (const JsonValue index : found.json()) {
    const JsonValue about = index["settings"]["index"];
    indexes.uuids.push_back(require_text(about, "uuid"));
    if (about["verified_before_close"].text() == "true") continue;
    require_sequence_numbers(index);
    ++indexes.open;
    for (int number = 0; std::to_string(number) != require_text(about, "number_of_shards"); ++number)
      indexes.shards.push_back(shard_of(stats.json(), std::string(index.key()), std::to_string(number)));
  }
  return indexes;
}

void Cluster::refresh() {
  require_complete(api_.post_json(url_encode(settings_.index) + "/_refresh", "", {kSkipClosed}));
}

JsonResponse Cluster::mappings() {
  return api_.get_json(url_encode(settings_.index) + "/_mapping", {kSkipClosed});
}

Hits Cluster::read(const Shard& shard, std::int64_t from, std::int64_t end, std::span<const DateField> dates) {
  Hits hits = read_readable(shard, from, end, dates, /*is_retry=*/false);
  if (hits.list.size() < settings_.page_size) return hits;
  // The documents of a shrunk index share numbers, so the last number may continue on the next page.
  hits.end = sequence_number(hits.list.back());
  std::erase_if(hits.list, [&](JsonValue hit) { return sequence_number(hit) == hits.end; });
  if (hits.list.empty()) throw_incomplete("a whole page of " + shard.index + " has one sequence number", "raise `page_size`");
  return hits;
}

Hits Cluster::read_readable(const Shard& shard, std::int64_t from, std::int64_t end, std::span<const DateField> dates, bool is_retry) {
  try {
    return search(shard, from, end, dates, /*with_source=*/true);
  } catch (const ConnectorError& error) {
    if (error.outcome().code != "http.invalid_response") throw;
    // The response is too large, or a document is not strict JSON. Halving the range isolates that document.
    Hits hits = search(shard, from, end, {}, /*with_source=*/false);
    if (!hits.list.empty() && sequence_number(hits.list.front()) != sequence_number(hits.list.back())) {
      const std::int64_t middle = std::max(sequence_number(hits.list[hits.list.size() / 2]), sequence_number(hits.list.front()) + 1);
      return read_readable(shard, from, middle, dates, /*is_retry=*/false);
    }
    if (!is_retry) return read_readable(shard, from, end, dates, /*is_retry=*/true);
    hits.problem = "the document cannot be read: " + error.outcome().text + "; " + error.outcome().hint;
    return hits;
  }
}

Hits Cluster::search(const Shard& shard, std::int64_t from, std::int64_t end, std::span<const DateField> dates, bool with_source) {
  std::string body;
  JsonWriter json(body);
  json.begin_object().key("sort").raw(R"([{"_seq_no":{"unmapped_type":"long"}}])").key("size").number(settings_.page_size);
  json.key("seq_no_primary_term").boolean(true).key("version").boolean(true).key("track_total_hits").boolean(false);
  if (!with_source || !dates.empty()) json.key("_source").boolean(with_source);
  write_date_fields(dates, json);
  json.key("query").begin_object().key("bool").begin_object().key("filter").begin_array();
  write_index_clause(shard.index, json);
  json.begin_object().key("range").begin_object().key("_seq_no").begin_object().key("gte").number(from).key("lt").number(end);
  json.end_object().end_object().end_object().raw(settings_.query).end_array().end_object().end_object().end_object();
  Hits hits{.response = api_.post_json(url_encode(settings_.index) + "/_search", body,
                                       {{"preference", shard.preference}, kNoPartialResults, kSkipClosed}),
            .from = from,
            .end = end};
  require_complete(hits.response);
  for (const JsonValue hit : require_array(hits.response.json()["hits"], "hits")) hits.list.push_back(hit);
  return hits;
}

JsonResponse Cluster::search_ids(std::span<const JsonValue> hits, const std::string& index, bool in_others, std::size_t size) {
  std::string body;
  JsonWriter json(body);
  json.begin_object().key("size").number(size).key("_source").boolean(false).key("track_total_hits").boolean(false);
  json.key("query").begin_object().key("bool").begin_object().key(in_others ? "must_not" : "must");
  write_index_clause(index, json);
  json.key("filter").begin_array().raw(settings_.query).begin_object().key("ids").begin_object().key("values").begin_array();
  for (const JsonValue hit : hits) json.value(hit["_id"]);
  json.end_array().end_object().end_object().end_array().end_object().end_object().end_object();
  JsonResponse response = api_.post_json(url_encode(settings_.index) + "/_search", body, {kNoPartialResults, kSkipClosed});
  require_complete(response);
  return response;
}

std::optional<SharedId> Cluster::find_shared_id(const std::string& index, std::span<const JsonValue> hits) {
  const JsonResponse response = search_ids(hits, index, /*in_others=*/true, 1);
  const JsonValue other = json_element(require_array(response.json()["hits"], "hits"));
  if (!other.exists()) return std::nullopt;
  return SharedId{.id = require_text(other, "_id"), .other_index = require_text(other, "_index")};
}

std::optional<std::string> Cluster::find_repeated_id(const std::string& index, std::span<const JsonValue> hits) {
  // If there are more results than IDs, one of them is repeated.
  const JsonResponse response = search_ids(hits, index, /*in_others=*/false, hits.size() + 1);
  std::set<std::string> ids;
  for (const JsonValue hit : require_array(response.json()["hits"], "hits")) {
    if (const auto [id, is_new] = ids.insert(require_text(hit, "_id")); !is_new) return *id;
  }
  return std::nullopt;
}

}  // namespace sluice::elasticsearch_source
