// SPDX-License-Identifier: Apache-2.0
// Reads each shard in the order of its writes. docs/adr/0109-bookmarks.md says why no timestamp is used.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <sluice/http/api.hpp>
#include <sluice/paging/json_response.hpp>
#include <sluice/paging/source.hpp>
#include <sluice/plugin.hpp>

namespace sluice::elasticsearch_source {
namespace {

constexpr Code kCodes[] = {
    {"elasticsearch.incomplete_result", CodeKind::kRetry, "A shard could not be read completely. The source keeps its position."},
    {"elasticsearch.no_index", CodeKind::kNotFound, "No open index matches `index` yet."}};

// A closed index in an alias or a list would otherwise fail the request.
constexpr std::pair kSkipClosed{"ignore_unavailable", "true"};

struct Settings : HttpApiSettings {
  std::string index;
  std::string query;
  Secret api_key;
  std::uint32_t page_size = 0;
  Duration poll_interval{};

  static void bind(Binding<Settings>& b) {  // NOLINT(bugprone-derived-method-shadowing-base-method)
    using namespace std::chrono_literals;
    bind_api(b);
    b.required("index", &Settings::index, {1, 2048}, "Index, alias or data stream. Wildcards and commas select several.");
    b.optional("query", &Settings::query, R"({"match_all":{}})", "A clause of the query DSL that selects the documents.");
    b.optional("api_key", &Settings::api_key, Secret(), "Elasticsearch API key, in its Base64 `encoded` form.");
    b.optional("page_size", &Settings::page_size, 1000, {2, 10'000}, "Maximum documents per request.");
    b.optional("poll_interval", &Settings::poll_interval, 5s, {10ms, 24h}, "Wait after all shards have been read.");
    b.normalize([](Settings& settings) {
      require_several_requests(settings.max_requests_per_second);
      settings.validate_credentials("api_key", settings.api_key);
      if (!settings.api_key.empty()) settings.headers["Authorization"] = Secret("ApiKey " + std::string(settings.api_key.reveal()));
      try {
        JsonDocument document;
        (void)document.parse(settings.query);
      } catch (const RecordError& error) {
        throw ConfigError("/query", error.what());
      }
    });
  }
};

struct Shard {
  std::string index;
  std::string preference;  // restricts a search to this shard
  std::string name;        // of its offset, which is the first unread sequence number
  std::int64_t end = 0;    // every copy has stored all writes below this number
};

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

Shard shard_of(JsonValue stats, const std::string& index, const std::string& number) {
  for (const JsonValue copy : stats["indices"][index]["shards"][number]) {
    if (copy["routing"]["primary"].as_bool() != true || copy["routing"]["state"].text() == "INITIALIZING") continue;
    // With OpenSearch's segment replication, a refresh does not reach the replicas. A restore starts a new history.
    return {.index = index,
            .preference = "_shards:" + number + (copy["segments"]["segment_replication"].exists() ? "|_primary" : ""),
            .name = require_text(stats["indices"][index], "uuid") + '/' + number + '/' +
                    require_text(copy["commit"]["user_data"], "history_uuid"),
            .end = require_int64(copy["seq_no"], "global_checkpoint") + 1};
  }
  throw_incomplete("shard " + number + " of the index " + index + " is unavailable");
}

class ElasticsearchSource final : public PagedSource {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "elasticsearch_source", .summary = "Reads Elasticsearch or OpenSearch indexes"};

  ElasticsearchSource(const Settings& settings, Context& context)
      : PagedSource(context, {.poll_interval = settings.poll_interval, .bookmarks = true}), settings_(settings), api_(settings, context) {}

 protected:
  void connect() override {
    check_connectivity(context(), settings_.connect.policy(), [this] {
      (void)list_shards({});
      search({.index = "-", .preference = "_local", .name = {}}, 0, 0, /*with_source=*/false);
    });
  }

  Page fetch(const PageRequest& request) override {
    Offsets offsets = offsets_from_token(request.page_token);
    std::deque<Shard> unread = std::exchange(unread_, {});  // a failure starts a new round
    if (unread.empty()) {
      std::tie(offsets, unread) = list_shards(offsets);
      if (!unread.empty()) require_complete(api_.post_json(url_encode(settings_.index) + "/_refresh", "", {kSkipClosed}));
    }
    Page page;
    if (!unread.empty()) {
      const Shard& shard = unread.front();
      std::int64_t reached = offsets[shard.name];
      page.items = read(shard, reached, shard.end);
      // An index that was closed during this round also has no hits, so an empty range is passed only the second time.
      offsets[shard.name] =
          page.items.empty() ? std::clamp(std::exchange(empty_until_[shard.name], reached), offsets[shard.name], reached) : reached;
      if (!page.items.empty()) empty_until_.erase(shard.name);
      if (reached == shard.end) unread.pop_front();
    }
    page.next_token = offsets_to_token(offsets);
    page.caught_up = unread.empty();
    unread_ = std::move(unread);
    return page;
  }

 private:
  // Returns the offsets of the indexes that still exist, and the shards with unread writes. The statistics alone omit unavailable shards.
  std::pair<Offsets, std::deque<Shard>> list_shards(const Offsets& stored) {
    const std::string path = url_encode(settings_.index);
    const JsonResponse indexes = api_.get_json(path + "/_settings/index.uuid,index.number_of_shards,index.verified_before_close",
                                               {{"expand_wildcards", "open,closed"}});
    const JsonResponse stats = api_.get_json(path + "/_stats/segments", {{"level", "shards"}, kSkipClosed});
    Offsets offsets;
    std::deque<Shard> unread;
    for (const JsonValue index : indexes.json()) {
      const JsonValue about = index["settings"]["index"];
      const std::string uuid = require_text(about, "uuid");
      for (auto at = stored.lower_bound(uuid); at != stored.end() && at->first.starts_with(uuid); ++at) offsets.insert(*at);
      if (about["verified_before_close"].text() == "true") continue;
      for (int number = 0; std::to_string(number) != require_text(about, "number_of_shards"); ++number) {
        Shard shard = shard_of(stats.json(), std::string(index.key()), std::to_string(number));
        if (offsets[shard.name] < shard.end) unread.push_back(std::move(shard));
      }
    }
    if (offsets.empty()) {
      context().set_condition(
          {.code = "elasticsearch.no_index", .severity = Severity::kInfo, .text = "no open index matches " + settings_.index});
    } else {
      context().clear_condition("elasticsearch.no_index");
    }
    return {std::move(offsets), std::move(unread)};
  }

  // Returns the next documents below `end`, and moves `offset` past them.
  std::vector<Item> read(const Shard& shard, std::int64_t& offset, std::int64_t end, bool is_retry = false) {
    std::vector<Item> items;
    try {
      items = search(shard, offset, end, /*with_source=*/true);
    } catch (const ConnectorError& error) {
      if (error.outcome().code != "http.invalid_response") throw;
      // The response is too large, or a document is not strict JSON. Halving the range isolates that document.
      items = search(shard, offset, end, /*with_source=*/false);
      if (!items.empty() && number_of(items.front()) != number_of(items.back())) {
        return read(shard, offset, std::max(number_of(items[items.size() / 2]), number_of(items.front()) + 1));
      }
      if (!is_retry) return read(shard, offset, end, /*is_retry=*/true);
      for (Item& item : items) item.problem = "the document cannot be read: " + error.outcome().text + "; " + error.outcome().hint;
    }
    if (items.size() == settings_.page_size) {
      // The documents of a shrunk index share numbers, so the last number may continue on the next page.
      end = number_of(items.back());
      std::erase_if(items, [&](const Item& item) { return number_of(item) == end; });
      if (items.empty()) throw_incomplete("a whole page of " + shard.index + " has one sequence number", "raise `page_size`");
    }
    offset = end;
    return items;
  }

  // It searches through the configured name, so that the filter of an alias applies.
  std::vector<Item> search(const Shard& shard, std::int64_t from, std::int64_t end, bool with_source) {
    const std::string body =
        R"({"sort":[{"_seq_no":{"unmapped_type":"long"}}],"seq_no_primary_term":true,"track_total_hits":false,"size":)" +
        std::to_string(settings_.page_size) + (with_source ? "" : R"(,"_source":false)") +
        R"(,"query":{"bool":{"filter":[{"term":{"_index":)" + quote_json(shard.index) + R"(}},{"range":{"_seq_no":{"gte":)" +
        std::to_string(from) + R"(,"lt":)" + std::to_string(end) + "}}}," + settings_.query + "]}}}";
    const JsonResponse response =
        api_.post_json(url_encode(settings_.index) + "/_search", body,
                       {{"preference", shard.preference}, {"allow_partial_search_results", "false"}, kSkipClosed});
    require_complete(response);
    std::vector<Item> items;
    for (const JsonValue hit : require_array(response.json()["hits"], "hits")) {
      Item item{.cursor = Cursor::number(require_int64(hit, "_seq_no")), .key = require_text(hit, "_id"), .format = Format::kJson};
      item.headers = {{"elasticsearch.index", shard.index}};
      (hit["_source"].exists() ? hit["_source"] : hit).append_json(item.payload);
      if (!hit["_source"].exists()) item.problem = "the mapping of " + shard.index + " disables _source, so the document cannot be read";
      items.push_back(std::move(item));
    }
    return items;
  }

  static std::int64_t number_of(const Item& item) { return item.cursor ? item.cursor->value() : 0; }

  Settings settings_;
  HttpApi api_;
  std::deque<Shard> unread_;  // in this round
  Offsets empty_until_;
};

}  // namespace
}  // namespace sluice::elasticsearch_source

SLUICE_PLUGIN("elasticsearch_source", SLUICE_SDK_VERSION, sluice::elasticsearch_source::ElasticsearchSource);
SLUICE_CODES(sluice::elasticsearch_source::kCodes);
