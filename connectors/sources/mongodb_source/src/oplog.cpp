// SPDX-License-Identifier: Apache-2.0
#include "oplog.hpp"

#include <algorithm>
#include <numeric>

namespace sluice::mongodb_source {
namespace {

constexpr std::int64_t kClusterSecond = std::int64_t{1} << 32U;
constexpr std::int32_t kScanEvents = 1000;
constexpr std::int32_t kProbeEvents = 100;
constexpr Duration kScanWait{1};
constexpr Duration kCheckWait{20};
constexpr Duration kCountSlack{3000};
constexpr std::uint64_t kMillisecondNs = 1'000'000;

std::int64_t time_of_event(const BsonValue& event) {
  return time_of_token(event["_id"].bytes());
}

Bson wall_time_stage() {
  return Bson(BCON_NEW("$project", "{", "wallTime", BCON_BOOL(true), "}"));
}

// No entry has a count of 2^31 or more within its second. The server cannot seek to such a time, and would read the oplog from its start.
std::int64_t seekable(std::int64_t time) {
  const std::int64_t count = time % kClusterSecond;
  return count < kClusterSecond / 2 ? time : time - count + kClusterSecond;
}

// Where to continue within a second after an event. A cluster time counts the entries of its second, which bounds a sensible leap. A scan
// without events reads the oplog to its end, so short distances are read in order.
std::int64_t time_after(std::int64_t event, std::int64_t high) {
  const std::int64_t leap = std::min(event % kClusterSecond, (high - event) / 2);
  return event + (leap < kScanEvents / 2 ? 1 : leap);
}

}  // namespace

void Landmark::advance(const BsonValue& event, bool trusts_wall_time) {
  if (time_of_event(event) <= time) return;
  time = time_of_event(event);
  wall_ms = trusts_wall_time ? event["wallTime"].number() : 0;
  if (time >= span.from) span = {};
}

Bson Oplog::request(std::int64_t from, Bson stage, std::int32_t first_batch) const {
  const Bson options;
  append_cluster_time(options, "startAtOperationTime", seekable(from));
  // A shard that loses a chunk's arrival loses its documents.
  if (!shard_.empty()) bson_append_bool(options.get(), "showMigrationEvents", -1, true);
  std::vector<Bson> stages;
  stages.push_back(std::move(stage));
  Bson made = change_stream_request(scope_.database, scope_.collection, options, std::move(stages), first_batch);
  if (!shard_.empty()) BCON_APPEND(made.get(), "$_passthroughToShard", "{", "shard", BCON_UTF8(shard_.c_str()), "}");
  return made;
}

Bson Oplog::explain(std::int64_t from, const char* verbosity, Duration limit) {
  const Bson stream = request(from, Bson(BCON_NEW("$match", "{", "operationType", "none", "}")), 0);
  return session_.command(database(), Bson(BCON_NEW("explain", BCON_DOCUMENT(stream.get()), "verbosity", BCON_UTF8(verbosity), "maxTimeMS",
                                                    BCON_INT64(limit.count()))));
}

std::optional<std::int64_t> Oplog::count_entries(std::int64_t from, Duration limit) {
  try {
    const Bson reply = explain(from, "executionStats", limit);
    const BsonValue stats = BsonValue(reply)["stages"]["0"]["$cursor"]["executionStats"];
    const BsonValue is_whole = stats["executionSuccess"];
    if (is_whole.raw().value_type != BSON_TYPE_BOOL || !is_whole.raw().value.v_bool) return std::nullopt;
    return stats["totalDocsExamined"].number();
  } catch (const HistoryLost&) {
    return std::nullopt;
  } catch (const TimeLimitExceeded&) {
    return std::nullopt;
  } catch (const Refused&) {
    return std::nullopt;
  }
}

// The writes between the two counts can only lower the result.
Landmark::Span Oplog::measure(std::int64_t from, std::int64_t until) {
  std::optional<std::int64_t> all = count_entries(from, session_.request_limit());
  if (!all) {
    from = std::midpoint(from, until);  // the oplog may just have dropped its start
    all = count_entries(from, session_.request_limit());
  }
  const std::optional<std::int64_t> later = all ? count_entries(until + 1, session_.request_limit()) : std::nullopt;
  return all && later ? Landmark::Span{.from = from, .until = until, .entries = *all - *later} : Landmark::Span();
}

// Resuming after the event's token would fail only once a later event arrives.
bool Oplog::has_event(const Landmark& landmark) {
  Cursor stream(session_, database(), request(landmark.time, wall_time_stage(), 0));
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

// A restored oplog has no entry between the backup and the restore. The writes between the two counts can only hide that gap.
bool Oplog::has_span(const Landmark::Span& span, std::int64_t position) {
  if (session_.time() < span.until) throw_server_behind();
  Bson awaited = request(span.from, wall_time_stage(), 0);
  read_majority_after(awaited, span.until);  // a member may have yet to replicate the span
  Cursor(session_, database(), std::move(awaited)).kill();
  const std::uint64_t start_ns = context_.monotonic_ns();
  const std::optional<std::int64_t> later = count_entries(std::max(span.until, position) + 1, session_.request_limit());
  if (!later) return true;
  // A gap takes no time to scan.
  const Duration taken(static_cast<Duration::rep>((context_.monotonic_ns() - start_ns) / kMillisecondNs));
  const std::optional<std::int64_t> all = count_entries(span.from, std::min(session_.request_limit(), (2 * taken) + kCountSlack));
  // The margin allows for a router that asks two members.
  return !all || 2 * (*all - *later) >= span.entries;
}

std::optional<std::int64_t> Oplog::find_loss(const Landmark& landmark, std::int64_t position) {
  const auto lacks = [](const auto& has_part) {
    try {
      return !has_part();
    } catch (const HistoryLost&) {
      return false;
    }
  };
  if (landmark.time != 0 && lacks([&] { return has_event(landmark); })) return landmark.time;
  if (landmark.span.entries > 0 && lacks([&] { return has_span(landmark.span, position); })) return landmark.span.until;
  return std::nullopt;
}

Oplog::Scan Oplog::scan(std::int64_t from, std::int64_t until, std::int32_t events_max, std::uint64_t deadline_ns, Landmark& landmark) {
  // A replica set takes a time limit only for the first batch. A router's later batches end with their wait.
  Bson limited = request(from, wall_time_stage(), events_max);
  const std::uint64_t left_ns = deadline_ns - std::min(deadline_ns, context_.monotonic_ns());
  bson_append_int64(limited.get(), "maxTimeMS", -1, static_cast<std::int64_t>(left_ns / kMillisecondNs) + 1);
  // This makes an idle shard advance its oplog. The stream would otherwise wait for the shard's next periodic write.
  read_majority_after(limited, until);
  try {
    Cursor stream(session_, database(), std::move(limited));
    bool is_complete = false;
    std::int64_t count = 0;
    while (stream.is_unread() || (!is_complete && count < events_max && !stream.has_ended() && context_.monotonic_ns() < deadline_ns)) {
      const std::vector<BsonValue> events = stream.next(kScanWait, events_max);
      count += std::ssize(events);
      if (!events.empty()) landmark.advance(events.back());
      is_complete = time_of_token(stream.resume_token()) >= until;
    }
    if (!stream.has_ended()) stream.kill();
    if (is_complete) return Scan::kComplete;
    return count > 0 ? Scan::kPartial : Scan::kTimedOut;
  } catch (const HistoryLost&) {
    return Scan::kBeforeOplog;
  } catch (const TimeLimitExceeded&) {
    return Scan::kTimedOut;
  }
}

// A change stream reads only forward. The search steps back by growing strides, and bisects once it has gone too far.
Landmark Oplog::search(Landmark landmark, std::int64_t covered, std::int64_t now, Duration limit) {
  const std::uint64_t deadline_ns = context_.monotonic_ns() + (static_cast<std::uint64_t>(limit.count()) * kMillisecondNs);
  std::int64_t low = std::max(landmark.time, covered);  // nothing more can be learned up to this time
  std::int64_t high = now + 1;                          // no event has this time or a later one
  bool bisects = false;
  for (std::int64_t stride = 0; high - low > 1 && context_.monotonic_ns() < deadline_ns;) {
    const std::int64_t middle = low == landmark.time && high - low <= kClusterSecond ? time_after(low, high) : std::midpoint(low, high);
    // A router's stream that starts at `now` would have reached it before reading anything.
    const std::int64_t from = std::min(now - 1, bisects ? middle : std::max(now - 1 - stride, low + 1));
    stride = std::max(kClusterSecond, stride + std::min(stride, now - stride));
    // A probe need only tell whether there are events.
    const bool is_probe = from < now - 1 && (from > low + 1 || high - low > kClusterSecond);
    const Scan result = scan(from, now, is_probe ? kProbeEvents : kScanEvents, deadline_ns, landmark);
    if (result == Scan::kComplete && landmark.time >= from) return landmark;
    if (result == Scan::kComplete) {
      high = from;
    } else if (result == Scan::kTimedOut || from == now - 1) {
      break;
    } else {
      low = std::max(from, landmark.time);
      bisects = true;
    }
  }
  const std::int64_t known = std::max(landmark.time, covered);
  if (known != 0 && high - known <= 1) return landmark;
  // A read can show a change before `high` that the search has not reached. A backup without that change lacks the later entries too.
  if (const Landmark::Span span = measure(std::min(high, now), now); span.entries > 0) landmark.span = span;
  return landmark;
}

}  // namespace sluice::mongodb_source
