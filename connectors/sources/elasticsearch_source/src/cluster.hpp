// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <sluice/http/api.hpp>

#include "settings.hpp"

namespace sluice::elasticsearch_source {

struct Shard {
  std::string index = {};
  std::string preference = {};  // restricts a search to this shard
  std::string name = {};        // of its offset, which is the first unread sequence number
  std::int64_t end = 0;         // every copy has stored all writes below this number
  bool has_deletes = false;     // since the primary started
};

// The indexes that the setting `index` selects.
struct Indexes {
  std::vector<std::string> uuids = {};  // including those of closed indexes
  std::size_t open = 0;
  std::vector<Shard> shards = {};
};

// Documents of one shard, in the order of their writes.
struct Hits {
  JsonResponse response;             // owns the documents
  std::vector<JsonValue> list = {};  // the members of `hits.hits`
  std::string problem = {};          // why they have no `_source`
  std::int64_t from = 0;             // the sequence number at which this page starts
  std::int64_t end = 0;              // the sequence number at which the next page starts
};

struct DateField {
  std::string name;
  bool has_doc_values = true;
};

struct SharedId {
  std::string id;
  std::string other_index;
};

// The requests of the source. They go through the configured name, so that the filter of an alias applies.
class Cluster {
 public:
  Cluster(const Settings& settings, Context& context) : settings_(settings), api_(settings, context) {}

  // Checks the query and the login.
  void probe();
  // Throws ConnectorError if a shard is unavailable, and FatalError if an index has no sequence numbers.
  [[nodiscard]] Indexes list();
  void refresh();
  [[nodiscard]] JsonResponse mappings();
  // Returns a page of the documents in [from, end). Each has the values of the date fields `dates` as RFC 3339 in `fields`.
  [[nodiscard]] Hits read(const Shard& shard, std::int64_t from, std::int64_t end, std::span<const DateField> dates);
  // Returns an ID of these documents of `index` that another selected index has too.
  [[nodiscard]] std::optional<SharedId> find_shared_id(const std::string& index, std::span<const JsonValue> hits);
  // Returns an ID of these documents that `index` has more than once, which needs different routings.
  [[nodiscard]] std::optional<std::string> find_repeated_id(const std::string& index, std::span<const JsonValue> hits);

 private:
  [[nodiscard]] Hits read_readable(const Shard& shard, std::int64_t from, std::int64_t end, std::span<const DateField> dates,
                                   bool is_retry);
  [[nodiscard]] Hits search(const Shard& shard, std::int64_t from, std::int64_t end, std::span<const DateField> dates, bool with_source);
  // Searches `index`, or all other selected indexes, for the IDs of `hits`.
  [[nodiscard]] JsonResponse search_ids(std::span<const JsonValue> hits, const std::string& index, bool in_others, std::size_t size);

  const Settings& settings_;
  HttpApi api_;
};

[[nodiscard]] std::int64_t sequence_number(JsonValue hit);

}  // namespace sluice::elasticsearch_source
