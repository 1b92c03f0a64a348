// SPDX-License-Identifier: Apache-2.0
#include "history.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include <sluice/time/rfc3339.hpp>

namespace sluice::mongodb_source {
namespace {

constexpr std::int64_t kClusterSecond = std::int64_t{1} << 32U;
constexpr std::int32_t kScanEvents = 1000;
constexpr Duration kScanWait{1};
constexpr Duration kCheckWait{20};
constexpr std::uint64_t kSearchNsMax = 5'000'000'000;
constexpr std::uint64_t kSearchSpacingNs = 1'000'000'000;
constexpr std::uint64_t kPausePerSearchTime = 20;

std::int64_t time_of_event(const BsonValue& event) {
  return time_of_token(event["_id"].bytes());
}

}  // namespace

void Landmark::write(JsonWriter& json) const {
  json.begin_object().key("scope").string(scope).key("time").number(time).key("wall_ms").number(wall_ms).end_object();
}

Landmark Landmark::read(JsonValue value) {
  return {.scope = std::string(value["scope"].text()),
          .time = value["time"].as_int64().value_or(0),
          .wall_ms = value["wall_ms"].as_int64().value_or(0)};
}

History::History(Session& session, const Context& context, std::string database, std::string collection)
    : session_(session), context_(context), database_(std::move(database)), collection_(std::move(collection)) {}

Bson History::request(std::int64_t from, std::int32_t first_batch) const {
  const Bson options;
  append_cluster_time(options, "startAtOperationTime", from);
  std::vector<Bson> stages;
  stages.emplace_back(BCON_NEW("$project", "{", "wallTime", BCON_BOOL(true), "}"));
  return change_stream_request(database_, collection_, options, std::move(stages), first_batch);
}

// Resuming after the event's token would fail only once a later event arrives.
bool History::has_event(const Landmark& landmark) {
  Cursor stream = open(request(landmark.time, 0));
  if (session_.time() < landmark.time) throw_server_behind();
  const auto is_landmark = [&](const BsonValue& event) {
    const std::int64_t wall_ms = event["wallTime"].number();
    return time_of_event(event) == landmark.time && (wall_ms == landmark.wall_ms || wall_ms == 0 || landmark.wall_ms == 0);
  };
  bool is_found = false;
  // The server scans the oplog until the batch is full, and the first event is usually the wanted one.
  for (std::int32_t size = 1; !is_found && !stream.has_ended() && time_of_token(stream.resume_token()) <= landmark.time;) {
    const std::vector<BsonValue> events = stream.next(kCheckWait, size);
    is_found = std::ranges::any_of(events, is_landmark);
    if (!events.empty()) size = kScanEvents;
  }
  if (!stream.has_ended()) stream.kill();
  return is_found;
}

std::optional<std::string> History::find_loss(const Landmark& landmark) {
  try {
    if (landmark.scope != scope_ || landmark.time == 0 || has_event(landmark)) return std::nullopt;
  } catch (const HistoryLost&) {
    return std::nullopt;
  }
  return fmt::format("the server no longer has a change that it had at {}, so it was restored or replaced",
                     us_to_rfc3339(std::int64_t{seconds_of(landmark.time)} * 1'000'000));
}

History::Scan History::scan(std::int64_t from, std::int64_t until, std::uint64_t deadline_ns, Landmark& last) {
  // A replica set takes a time limit only for the first batch. A router's later batches end with their wait.
  Bson limited = request(from, kScanEvents);
  const std::uint64_t left_ns = deadline_ns - std::min(deadline_ns, context_.monotonic_ns());
  bson_append_int64(limited.get(), "maxTimeMS", -1, static_cast<std::int64_t>(left_ns / 1'000'000) + 1);
  // This makes an idle shard advance its oplog. The stream would otherwise wait for the shard's next periodic write.
  read_majority_after(limited, until);
  try {
    Cursor stream = open(std::move(limited));
    bool is_complete = false;
    for (std::int64_t count = 0;
         stream.is_unread() || (!is_complete && count < kScanEvents && !stream.has_ended() && context_.monotonic_ns() < deadline_ns);) {
      const std::vector<BsonValue> events = stream.next(kScanWait, kScanEvents);
      count += std::ssize(events);
      if (!events.empty()) last = {.scope = scope_, .time = time_of_event(events.back()), .wall_ms = events.back()["wallTime"].number()};
      is_complete = time_of_token(stream.resume_token()) >= until;
    }
    if (!stream.has_ended()) stream.kill();
    return is_complete ? Scan::kComplete : Scan::kPartial;
  } catch (const HistoryLost&) {
    return Scan::kBeforeOplog;
  } catch (const TimeLimitExceeded&) {
    return Scan::kTimedOut;
  }
}

// A change stream reads only forward. The search steps back by growing spans, and bisects once it has gone too far.
Landmark History::search(Landmark last) {
  const std::uint64_t start_ns = context_.monotonic_ns();
  const std::uint64_t deadline_ns = start_ns + kSearchNsMax;
  const std::int64_t now = session_.time();
  if (now == 0) throw_server_behind();                      // it has just started, and cannot sign a time yet
  std::int64_t low = std::max(last.time, searched_until_);  // nothing more can be learned up to this time
  std::int64_t high = now + 1;                              // no event has this time or a later one
  bool bisects = false;
  for (std::int64_t span = 0; high - low > 1 && context_.monotonic_ns() < deadline_ns;) {
    // A scan without events reads the oplog to its end, so the second after a found event is read in order.
    const std::int64_t middle = low == last.time && high - low <= kClusterSecond ? low + 1 : std::midpoint(low, high);
    // A router's stream that starts at `now` would have reached it before reading anything.
    const std::int64_t from = std::min(now - 1, bisects ? middle : std::max(now - 1 - span, low + 1));
    span = std::max(kClusterSecond, span + std::min(span, now - span));
    const Scan result = scan(from, now, deadline_ns, last);
    if (result == Scan::kComplete && last.time < from) {
      high = from;
    } else if (result == Scan::kComplete || result == Scan::kTimedOut || from == now - 1) {
      break;
    } else {
      low = std::max(from, last.time);
      bisects = true;
    }
  }
  searched_until_ = now;
  const std::uint64_t end_ns = context_.monotonic_ns();
  next_search_ns_ = end_ns + std::max(kSearchSpacingNs, (end_ns - start_ns) * kPausePerSearchTime);
  return last;
}

Landmark History::establish(const Landmark& known) {
  return known.scope == scope_ ? known : search({.scope = scope_});
}

Landmark History::refresh(const Landmark& known) {
  return context_.monotonic_ns() < next_search_ns_ ? known : search(known);
}

Landmark History::follow(const Landmark& known, const BsonValue& last, bool trusts_wall_time) {
  const Landmark event{.scope = scope_, .time = time_of_event(last), .wall_ms = trusts_wall_time ? last["wallTime"].number() : 0};
  const Landmark& latest = event.time > known.time ? event : known;
  // A lookup reads the document as it is now.
  const bool is_behind = context_.wall_us() / 1'000'000 > std::int64_t{seconds_of(event.time)} + 1;
  return is_behind ? refresh(latest) : latest;
}

}  // namespace sluice::mongodb_source
