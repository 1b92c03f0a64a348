// SPDX-License-Identifier: Apache-2.0
// Searches a partition for text. One request scans a bounded range and says where the next one continues.
#include <cstring>
#include <limits>

#include <fmt/format.h>

#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/api_parameters.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/record_json.hpp"

namespace sluice::http {
namespace {

constexpr std::size_t kSearchTextBytesMax = 1024;
constexpr std::uint64_t kSearchMatchesDefault = 25;
constexpr std::uint64_t kSearchMatchesMax = 1000;
constexpr std::uint64_t kSearchRecordsMax = 100'000;
constexpr std::uint64_t kSearchBytesMax = 64ULL << 20;
constexpr std::uint64_t kSearchResponseBytesMax = 1ULL << 20;
constexpr std::chrono::seconds kSearchTimeMax{1};

class PartitionSearch {
 public:
  PartitionSearch(std::string_view text, PartitionIndex partition, Offset from, std::uint64_t matches_max)
      : text_(text), partition_(partition), next_(from), matches_left_(matches_max) {}

  [[nodiscard]] Offset next() const { return next_; }
  [[nodiscard]] bool is_exhausted() const {
    return matches_left_ == 0 || records_ >= kSearchRecordsMax || bytes_ >= kSearchBytesMax || matches_.size() >= kSearchResponseBytesMax;
  }

  void scan(const client::ReadResult& read) {
    for (const client::LogRecord& stored : read.records) {
      if (is_exhausted()) return;
      next_ = stored.offset.next();
      ++records_;
      if (!scan(stored.record.key) && !scan(stored.record.payload)) continue;
      matches_ += (matches_.empty() ? "" : ",") + record_to_json(partition_, stored);
      --matches_left_;
    }
    next_ = read.next;
  }

  [[nodiscard]] std::string to_json(Offset end) const {
    return fmt::format("{{\"records\":[{}],\"scanned\":{},\"next_offset\":{},\"high_watermark\":{}}}\n", matches_, records_, next_, end);
  }

 private:
  bool scan(const std::optional<Bytes>& field) {
    if (!field || field->empty()) return false;
    bytes_ += field->size();
    return ::memmem(field->data(), field->size(), text_.data(), text_.size()) != nullptr;
  }

  std::string_view text_;
  PartitionIndex partition_;
  Offset next_;
  std::uint64_t matches_left_;
  std::uint64_t records_ = 0;
  std::uint64_t bytes_ = 0;
  std::string matches_;
};

Result<Response> search_records(Api& api, const Request& request) {
  const auto text = request.query.find("text");
  if (text == request.query.end() || text->second.empty() || text->second.size() > kSearchTextBytesMax)
    return fail(Errc::kBadRequest, fmt::format("'text' must have 1 to {} bytes", kSearchTextBytesMax));
  SLUICE_TRY(const auto topic, api.store.topics.describe_topic(topic_parameter(request)));
  SLUICE_TRY(const auto index, query_number(request, "partition", topic.partitions.size() - 1));
  if (!index && topic.partitions.size() > 1)
    return fail(Errc::kBadRequest, fmt::format("'partition' is missing: the topic has {}", topic.partitions.size()));
  const client::PartitionInfo& partition = topic.partitions[index.value_or(0)];
  if (partition.refused) return fail(*partition.refused);
  SLUICE_TRY(const auto offset, query_number(request, "offset", std::numeric_limits<std::int64_t>::max()));
  SLUICE_TRY(const auto limit, query_number(request, "limit", kSearchMatchesMax));

  PartitionSearch search(text->second, partition.index, std::max(Offset(offset.value_or(0)), partition.first_offset),
                         std::max<std::uint64_t>(limit.value_or(kSearchMatchesDefault), 1));
  const Clock::Monotonic deadline = api.clock.monotonic() + kSearchTimeMax;
  while (search.next() < partition.stable_offset() && !search.is_exhausted() && api.clock.monotonic() < deadline &&
         !request.stop.stop_requested()) {
    // Kafka's consumer needs time for its first fetch.
    SLUICE_TRY(const auto read, api.store.reader.read(
                                    partition.ref, {.from = search.next(), .records_max = kConsumeRecordsMax, .wait_max = kSearchTimeMax}));
    search.scan(read);
  }
  return Response{.body = search.to_json(partition.stable_offset())};
}

}  // namespace

void add_search_route(Router& router, Api& api) {
  const Handler search = answer_with([&api](const Request& request) { return search_records(api, request); });
  router.add({.method = "GET", .pattern = "/api/v1/topics/{stream}/{topic}/search", .handler = search, .waits = true});
}

}  // namespace sluice::http
