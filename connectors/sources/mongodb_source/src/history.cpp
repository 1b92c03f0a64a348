// SPDX-License-Identifier: Apache-2.0
#include "history.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/time/rfc3339.hpp>

namespace sluice::mongodb_source {
namespace {

constexpr Duration kSearchTime{5000};
constexpr Duration kShardSearchTimeMin{1000};
constexpr std::uint64_t kShardListingSpacingNs = 10'000'000'000;

Landmark read_landmark(JsonValue value) {
  const auto number = [&](const char* name) { return value[name].as_int64().value_or(0); };
  return {.time = number("time"),
          .wall_ms = number("wall_ms"),
          .span = {.from = number("span_from"), .until = number("span_until"), .entries = number("span_entries")}};
}

}  // namespace

void Landmarks::write(JsonWriter& json) const {
  json.begin_object().key("scope").string(scope).key("shards").begin_object();
  for (const auto& [shard, landmark] : shards) {
    json.key(shard).begin_object().key("time").number(landmark.time).key("wall_ms").number(landmark.wall_ms);
    if (const Landmark::Span& span = landmark.span; span.entries > 0)
      json.key("span_from").number(span.from).key("span_until").number(span.until).key("span_entries").number(span.entries);
    json.end_object();
  }
  json.end_object().end_object();
}

Landmarks Landmarks::read(JsonValue value) {
  Landmarks landmarks{.scope = std::string(value["scope"].text())};
  // A state without `shards` has at most one event.
  if (const Landmark only = read_landmark(value); only.time != 0) landmarks.shards[""] = only;
  for (const JsonValue shard : value["shards"]) landmarks.shards[std::string(shard.key())] = read_landmark(shard);
  return landmarks;
}

// The role `read` may not run listShards, but a router's plan names them.
void History::list_shards() {
  std::set<std::string> found;
  try {
    const Bson plan = is_router_ ? oplog("").plan() : Bson();
    for (const BsonValue& shard : BsonValue(plan)["shards"].members()) found.emplace(shard.name());
    for (const std::string& shard : found) {
      if (!shards_.contains(shard)) static_cast<void>(oplog(shard).plan());
    }
  } catch (const Refused&) {
    found.clear();
  }
  shards_ = found.empty() ? std::set<std::string>{""} : std::move(found);
  next_listing_ns_ = context_.monotonic_ns() + kShardListingSpacingNs;
}

std::optional<std::string> History::find_loss(const Landmarks& known, std::string_view token) {
  is_router_ = session_.is_router();
  list_shards();
  covered_ = time_of_token(token);
  if (known.scope != scope_name_) return std::nullopt;
  bool has_checked = false;
  for (const auto& [shard, landmark] : known.shards) {
    if (!shard.empty() && !shards_.contains(shard)) continue;
    has_checked = true;
    if (const std::optional<std::int64_t> time = oplog(shard).find_loss(landmark, covered_)) {
      return fmt::format("the {} no longer has a change that it had at {}, so it was restored or replaced",
                         shard.empty() ? "server" : "shard " + shard, us_to_rfc3339(std::int64_t{seconds_of(*time)} * 1'000'000));
    }
  }
  const bool hides_shards = is_router_ && shards_.contains("");
  if (has_checked || known.shards.empty() || hides_shards) return std::nullopt;
  return "the server has none of its former shards, so it was restored or replaced";
}

bool History::has_all(const Landmarks& known) const {
  return known.scope == scope_name_ && std::ranges::all_of(shards_, [&](const std::string& shard) { return known.shards.contains(shard); });
}

Landmarks History::establish(const Landmarks& known) {
  if (has_all(known)) return known;
  static_cast<void>(session_.time());
  return cover(known);
}

Landmarks History::cover(const Landmarks& known) {
  if (context_.monotonic_ns() >= next_listing_ns_) list_shards();
  try {
    return search(known);
  } catch (const Refused&) {
    if (!is_router_) throw;
  }
  // The source's stream must stay open, because a new one cannot start before the removal of a shard.
  list_shards();
  return search(known);
}

Landmarks History::search(const Landmarks& known) {
  // A router's reply can have the time of a single shard.
  const std::int64_t now = is_router_ ? session_.time() : session_.reply_time();
  if (now == 0) throw_server_behind();  // it has just started, and cannot sign a time yet
  const Duration limit = std::max<Duration>(kSearchTime / std::ssize(shards_), kShardSearchTimeMin);
  Landmarks found{.scope = scope_name_};
  for (const std::string& shard : shards_) {
    const auto before = known.shards.find(shard);
    const bool is_new = known.scope != scope_name_ || before == known.shards.end();
    const Landmark& after = found.shards[shard] =
        oplog(shard).search(is_new ? Landmark() : before->second, is_new ? 0 : covered_, now, limit);
    // The connection to a router outlasts a shard's restore. The next session reports the loss.
    if (is_router_ && !is_new && after != before->second && oplog(shard).find_loss(before->second, covered_))
      throw CursorExpired("mongodb.server", "a shard has restarted");
  }
  covered_ = now;
  return found;
}

Landmarks History::follow(Landmarks known, const Cursor& stream, std::span<const BsonValue> events, bool has_pipeline) {
  // A router's stream does not name an event's shard, and hides the migrations of chunks.
  if (is_router_) return events.empty() && context_.monotonic_ns() < next_listing_ns_ ? known : cover(known);
  if (!events.empty() && has_all(known)) known.shards.at("").advance(events.back(), !has_pipeline);
  if (!has_pipeline) covered_ = std::max(covered_, time_of_token(stream.resume_token()));
  return events.empty() ? known : cover(known);
}

}  // namespace sluice::mongodb_source
