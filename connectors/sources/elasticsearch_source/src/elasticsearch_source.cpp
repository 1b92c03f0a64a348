// SPDX-License-Identifier: Apache-2.0
// Reads each shard in the order of its writes. docs/adr/0109-bookmarks.md says why no timestamp is used, and how a one-off read ends.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <sluice/paging/json_response.hpp>
#include <sluice/paging/source.hpp>
#include <sluice/plugin.hpp>

#include "cluster.hpp"
#include "connectors/lib/documents/index_headers.hpp"
#include "rows.hpp"

namespace sluice::elasticsearch_source {
namespace {

constexpr Code kCodes[] = {
    {"elasticsearch.incomplete_read", CodeKind::kConflict, "A one-off job may have missed documents. Run it again."},
    {"elasticsearch.incomplete_result", CodeKind::kRetry, "A shard could not be read completely. The source keeps its position."},
    {"elasticsearch.no_index", CodeKind::kNotFound, "No open index matches `index` yet."},
    {"elasticsearch.no_sequence_numbers", CodeKind::kInvalidInput,
     "The index has index.disable_sequence_numbers, which is the default for time series data streams since Elasticsearch 9.4."},
    {"elasticsearch.partial_source", CodeKind::kInvalidInput,
     "The mapping has `_source.includes` or `_source.excludes`. The index can search the omitted fields, but does not return them."},
    {"elasticsearch.shared_id", CodeKind::kConflict, "Two documents have the same ID, and one row replaces the other."},
    {"elasticsearch.updated", CodeKind::kConflict, "A document was updated, but without `rows` it may not replace its earlier version."}};

constexpr const char* kSharedIdCode = "elasticsearch.shared_id";
constexpr const char* kUpdatedCode = "elasticsearch.updated";
// An entry of the position. It changes with an empty page, because an empty page with the same position means that the source is idle.
constexpr const char* kStepEntry = "step";
constexpr std::int64_t kNoEnd = std::numeric_limits<std::int64_t>::max();
// A one-off job reads this many rounds before the tails. The second one keeps them short.
constexpr int kOneOffRounds = 2;
// The tails may have this many pages more than the rounds.
constexpr std::int64_t kSpareTailPages = 100;

bool is_update(JsonValue hit) {
  return hit["_version"].as_int64().value_or(1) > 1;
}

class ElasticsearchSource final : public PagedSource {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{
      .id = "elasticsearch_source", .summary = "Reads Elasticsearch or OpenSearch indexes", .records = {.kind = RecordKind::kObjects}};

  ElasticsearchSource(const Settings& settings, Context& context)
      : PagedSource(context, settings.paging({.bookmarks = true})),
        settings_(settings),
        cluster_(settings_, context),
        rounds_left_(context.is_one_off() ? kOneOffRounds : 0) {}

 protected:
  void connect() override {
    if (!settings_.check_keys) {
      for (const char* code : {kSharedIdCode, kUpdatedCode}) context().resolve_condition(code);
    }
    cluster_.probe();
    if (settings_.rows) return read_mappings();
    try {
      if (settings_.check_keys) read_mappings();
    } catch (const ConnectorError&) {
      return;  // without `rows`, the login need not be allowed to read them
    }
  }

  Page fetch(const PageRequest& request) override {
    Offsets position = offsets_from_token(request.page_token);
    const std::int64_t step = position.contains(kStepEntry) ? position.extract(kStepEntry).mapped() : 0;
    Page page;
    if (rounds_left_ == 0 && !tails_.empty()) {
      page.items = read_tail(position);
    } else {
      page.items = read_round(position);
    }
    page.caught_up = unread_.empty() && tails_.empty();
    if (page.items.empty() && !page.caught_up) position[kStepEntry] = step == 1 ? 2 : 1;
    page.next_token = offsets_to_token(position);
    return page;
  }

 private:
  // The writes to a shard after the rounds of a one-off job.
  struct Tail {
    Shard shard;
    std::int64_t next = 0;
  };

  // Reads the next page of the writes that existed when the round began.
  std::vector<Item> read_round(Offsets& position) {
    std::deque<Shard> unread = std::exchange(unread_, {});  // a failure starts a new round
    if (unread.empty()) unread = begin_round(position);
    std::vector<Item> items;
    if (!unread.empty()) {
      const Shard& shard = unread.front();
      const std::int64_t from = position[shard.name];
      const Hits hits = cluster_.read(shard, from, shard.end, rows_.date_fields(shard.index));
      items = to_items(shard, hits, position);
      // An index that was closed during this round also has no hits, so an empty range is passed only the second time.
      position[shard.name] = items.empty() ? std::clamp(std::exchange(empty_until_[shard.name], hits.end), from, hits.end) : hits.end;
      if (!items.empty()) empty_until_.erase(shard.name);
      if (rounds_left_ > 0) tails_[shard.name] = {.shard = shard, .next = position[shard.name]};
      ++tail_pages_left_;
      if (hits.end == shard.end) unread.pop_front();
    }
    if (unread.empty() && rounds_left_ > 0) --rounds_left_;
    unread_ = std::move(unread);
    return items;
  }

  // Returns the shards with unread writes, and drops the offsets of the indexes that no longer exist.
  std::deque<Shard> begin_round(Offsets& position) {
    const Indexes indexes = cluster_.list();
    std::erase_if(position, [&](const auto& entry) {
      return !entry.first.starts_with(kLearntColumnPrefix) &&
             std::ranges::none_of(indexes.uuids, [&](const std::string& uuid) { return entry.first.starts_with(uuid); });
    });
    report_missing_indexes(indexes);
    has_several_indexes_ = indexes.open > 1;
    std::deque<Shard> unread;
    for (const Shard& shard : indexes.shards) {
      if (position[shard.name] < shard.end) unread.push_back(shard);
    }
    read_before_ = position;
    if (unread.empty()) return unread;
    cluster_.refresh();
    if (settings_.rows) read_mappings();
    return unread;
  }

  void read_mappings() {
    JsonResponse mappings = cluster_.mappings();
    report_partial_source(mappings.json());
    if (settings_.rows) rows_.set_mappings(std::move(mappings));
  }

  void report_partial_source(JsonValue mappings) {
    constexpr const char* kCode = "elasticsearch.partial_source";
    for (const JsonValue index : mappings) {
      for (const char* filter : {"excludes", "includes"}) {
        const JsonValue patterns = index["mappings"]["_source"][filter];
        if (!json_element(patterns).exists()) continue;
        std::string text =
            "documents of " + std::string(index.key()) + " arrive without some fields, because its mapping has _source." + filter + " = ";
        patterns.append_json(text);
        return context().set_condition(
            {.code = kCode,
             .severity = settings_.rows && settings_.check_keys ? Severity::kWarning : Severity::kInfo,
             .text = text,
             .hint = "Load these fields from where the index got them. If you do not need them, set `check_keys = false`."});
      }
    }
    context().clear_condition(kCode);
  }

  // An update moves an unread document beyond the end of its round. Searches without an end follow it until one has a short page.
  // The offset stays, because writes beyond the global checkpoint become visible out of order. New documents wait for the next run.
  std::vector<Item> read_tail(Offsets& position) {
    Tail& tail = tails_.begin()->second;
    Hits hits = cluster_.read(tail.shard, tail.next, kNoEnd, rows_.date_fields(tail.shard.index));
    std::erase_if(hits.list, [](JsonValue hit) { return !is_update(hit); });
    std::vector<Item> items = to_items(tail.shard, hits, position);
    tail.next = hits.end;
    const bool gives_up = hits.end != kNoEnd && --tail_pages_left_ < 0;
    if (gives_up) report_incomplete(tail.shard.index, "is written faster than it is read, so updated documents may be missing");
    if (gives_up || hits.end == kNoEnd) tails_.erase(tails_.begin());
    return items;
  }

  std::vector<Item> to_items(const Shard& shard, const Hits& hits, Offsets& position) {
    if (settings_.check_keys && !hits.list.empty()) settings_.rows ? check_shared_ids(shard, hits) : check_updates(shard, hits);
    if (settings_.check_keys && settings_.rows) check_routed_ids(shard, hits);
    if (settings_.rows) rows_.plan(hits.list, position);
    std::vector<Item> items;
    for (const JsonValue hit : hits.list) {
      Item item{.cursor = Cursor::number(sequence_number(hit)), .format = Format::kJson};
      item.key = (settings_.index_in_key ? shard.index + '/' : "") + require_text(hit, "_id");
      item.headers.emplace_back(documents::kIndexHeader, shard.index);
      if (!hit["_source"].exists()) {
        hit.append_json(item.payload);
        item.problem = hits.problem;
        if (item.problem.empty()) item.problem = "the mapping of " + shard.index + " disables _source, so the document cannot be read";
      } else if (settings_.rows) {
        rows_.convert(shard.index, hit, item);
      } else {
        hit["_source"].append_json(item.payload);
        if (hit["_routing"].exists()) item.headers.emplace_back(documents::kRoutingHeader, hit["_routing"].text());
      }
      items.push_back(std::move(item));
    }
    return items;
  }

  void check_shared_ids(const Shard& shard, const Hits& hits) {
    if (settings_.index_in_key || !has_several_indexes_ || context().lasting_condition(kSharedIdCode).is_open()) return;
    const auto shared = cluster_.find_shared_id(shard.index, hits.list);
    if (!shared) return;
    context().raise_condition({.code = kSharedIdCode,
                               .text = "the indexes " + shard.index + " and " + shared->other_index + " both have the ID " + shared->id +
                                       ", so one row replaces the other",
                               .hint = "Set `index_in_key = true`, and read the indexes into a new table. "
                                       "If the documents are versions of one row, set `check_keys = false`."});
  }

  void check_routed_ids(const Shard& shard, const Hits& hits) {
    const bool is_routed = std::ranges::any_of(hits.list, [](JsonValue hit) { return hit["_routing"].exists(); });
    if (!is_routed || context().lasting_condition(kSharedIdCode).is_open()) return;
    const auto id = cluster_.find_repeated_id(shard.index, hits.list);
    if (!id) return;
    context().raise_condition(
        {.code = kSharedIdCode,
         .text = "the index " + shard.index + " has the ID " + *id + " with several routings, so one row replaces the other",
         .hint = "Give the documents different IDs, or select one routing with `query`. "
                 "If they are versions of one row, set `check_keys = false`."});
  }

  // Whether every write in the page's range is a version of one of its documents, which therefore had none before the page.
  [[nodiscard]] bool has_all_versions(const Shard& shard, const Hits& hits) const {
    std::int64_t writes = hits.end - hits.from;
    for (const JsonValue hit : hits.list) {
      if (writes >= 0) writes -= hit["_version"].as_int64().value_or(1);
    }
    return writes == 0 && !shard.has_deletes && settings_.query == kMatchAll;
  }

  // In a shard's first round, no earlier version has been sent.
  void check_updates(const Shard& shard, const Hits& hits) {
    const auto updated = std::ranges::find_if(hits.list, is_update);
    if (updated == hits.list.end() || read_before_[shard.name] == 0 || context().lasting_condition(kUpdatedCode).is_open()) return;
    if (has_all_versions(shard, hits)) return;
    context().raise_condition({.code = kUpdatedCode,
                               .text = "the document " + require_text(*updated, "_id") + " of " + shard.index +
                                       " was updated, so the sink may add it as a further row, or keep the fields that were removed",
                               .hint = "Set `rows = true`, which is the default of edition 4, and read the index into a new table. "
                                       "To keep these records, set `rows = false`."});
  }

  void report_missing_indexes(const Indexes& indexes) {
    constexpr const char* kCode = "elasticsearch.no_index";
    std::erase_if(tails_, [&](const auto& entry) {
      const bool is_gone = std::ranges::count(indexes.shards, entry.first, &Shard::name) == 0;
      if (is_gone) report_incomplete(entry.second.shard.index, "was closed, deleted or restored during the read");
      return is_gone;
    });
    if (indexes.open > 0) return context().clear_condition(kCode);
    context().set_condition({.code = kCode,
                             .severity = context().is_one_off() ? Severity::kWarning : Severity::kInfo,
                             .text = "no open index matches " + settings_.index,
                             .hint = "Check the spelling of `index`, and the login's privileges."});
  }

  void report_incomplete(const std::string& index, const char* reason) {
    context().set_condition(
        {.code = "elasticsearch.incomplete_read", .subject = index, .text = "the index " + index + ' ' + reason, .hint = "Run it again."});
  }

  const Settings settings_;
  Cluster cluster_;
  Rows rows_{settings_};
  std::deque<Shard> unread_;  // in this round
  Offsets read_before_;       // when this round began
  Offsets empty_until_;
  bool has_several_indexes_ = false;
  // Only in a one-off job.
  int rounds_left_;
  std::map<std::string, Tail> tails_;  // by the shard's name
  std::int64_t tail_pages_left_ = kSpareTailPages;
};

}  // namespace
}  // namespace sluice::elasticsearch_source

SLUICE_PLUGIN("elasticsearch_source", SLUICE_SDK_VERSION, sluice::elasticsearch_source::ElasticsearchSource);
SLUICE_CODES(sluice::elasticsearch_source::kCodes);
