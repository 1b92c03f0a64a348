// SPDX-License-Identifier: Apache-2.0
// The offsets are "top", up to which reads are planned; "count START" for each recent window; and a stack of planned reads, with its
// height in "reads" and the ranges in "from N" and "to N". "older" is the number of values before "floor", where the windows start.
// After a one-off job has read the values from "top" on, "ahead" is their number, and "ahead from" the time of the first.
#include <sluice/paging/counted_source.hpp>

#include <algorithm>
#include <string>

#include <sluice/outcome.hpp>

namespace sluice {

CountedSource::CountedSource(Context& context, const Options& options)
    : PagedSource(
          context,
          {.page_size = options.page_size, .poll_interval = options.poll_interval, .bookmarks = true, .bookmarks_fit_any_size = true}),
      options_(options) {}

Page CountedSource::fetch(const PageRequest& request) {
  Offsets offsets = offsets_from_token(request.page_token);
  Page page;
  if (offsets["reads"] <= 0) {
    offsets = plan(offsets);
    has_planned_ = true;
  } else {
    const std::string from = "from " + std::to_string(offsets["reads"]);
    const std::string to = "to " + std::to_string(offsets["reads"]);
    page.items = read(offsets[from], offsets[to]);
    if (offsets[to] == kTimeMax && !page.items.empty()) offsets.try_emplace("ahead from", page.items.front().event_time_us * 1000);
    if (offsets[from] == offsets[to]) --offsets["reads"];
  }
  page.caught_up = has_planned_ && offsets["reads"] == 0;
  page.next_token = offsets_to_token(offsets);
  return page;
}

// Plans to read the new windows, and those whose counts have changed. Counting comes first, so a write during a read changes a count.
Offsets CountedSource::plan(Offsets stored) {
  const auto whole_windows = [](std::chrono::nanoseconds time) { return time.count() / kWindow * kWindow; };
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const Duration span = context().is_one_off() ? std::min(options_.delay + options_.lookback, kLookbackMax) : options_.lookback;
  const std::int64_t lookback = whole_windows(span + std::chrono::nanoseconds(kWindow - 1));
  const std::int64_t top = context().is_one_off() ? whole_windows(now) + kWindow : whole_windows(now - options_.delay);
  // If the clock was set back, the windows above `top` are read again once they are due.
  const std::int64_t old_top = stored.contains("top") ? std::clamp(stored["top"], -kTimeMax, top) : -kTimeMax;
  WindowCounts counts;
  for (const auto& [from, to] :
       {std::pair(old_top - lookback - kWindow, old_top), std::pair(std::max(old_top, top - lookback - kWindow), top)}) {
    if (from == to || to == -kTimeMax) continue;
    counts.merge(count_windows(from, to));
  }
  Offsets next{{"top", top}, {"reads", 0}};
  const auto add_read = [&](std::int64_t from, std::int64_t to) {
    const std::string number = std::to_string(++next["reads"]);
    next.insert({{"from " + number, from}, {"to " + number, to}});
  };
  // A running job reads a future value when it is due. A one-off job cannot wait, and repeats these values only if they may have changed.
  const bool reads_ahead = context().is_one_off() && (options_.has_keys || !stored.contains("top"));
  const std::int64_t ahead = reads_ahead ? count_range(top, kTimeMax) : 0;
  const bool is_ahead_read = stored["ahead"] > 0 && stored["ahead from"] >= top && (!reads_ahead || ahead == stored["ahead"]);
  bool repeats = stored["ahead"] > 0 && !is_ahead_read;
  if (is_ahead_read) {
    next.insert({{"ahead", stored["ahead"]}, {"ahead from", stored["ahead from"]}});
  } else if (ahead > 0) {
    next["ahead"] = ahead;
    add_read(top, kTimeMax);
  }
  if (old_top < top) add_read(old_top, top);
  for (const auto& [start, count] : counts) {
    const std::string name = "count " + std::to_string(start / kSecond);
    if (start < old_top && stored[name] != count) {
      add_read(start, start + kWindow);
      repeats = repeats || stored[name] > 0;
    }
    next[name] = count;
  }
  if (next["reads"] > 0) refresh();
  if (repeats) on_repeat();
  next["floor"] = stored.contains("floor") ? stored["floor"] : -kTimeMax;
  next["older"] = stored["older"];
  watch_older(next, counts, {old_top - lookback - kWindow, old_top}, top - lookback - kWindow);
  return next;
}

// Reports a rise in the number of values below the windows, and moves "floor" to `new_floor`. `counts` covers the range `counted`.
void CountedSource::watch_older(Offsets& offsets, const WindowCounts& counts, std::pair<std::int64_t, std::int64_t> counted,
                                std::int64_t new_floor) {
  // The pause after counting the older values is so many times as long as the count took.
  constexpr std::uint64_t kRecountPause = 100;
  const auto total = [this](std::int64_t from, std::int64_t to) { return from < to ? count_range(from, to) : 0; };
  const std::uint64_t start_ns = context().monotonic_ns();
  const bool is_due = start_ns >= recount_ns_;
  if (recount_failed_ && !is_due) return;
  std::int64_t& floor = offsets["floor"];
  std::int64_t& older = offsets["older"];
  try {
    const std::int64_t found = is_due ? total(-kTimeMax, floor) : older;
    if (found > older) {
      context().raise_condition(
          {.code = options_.backfill_code,
           .text = "points were written too late for `lookback`, and may be missing; new values: " + std::to_string(found - older),
           .hint = "set `since` to the start of the backfill and run `sluice state reset`; if it recurs, raise `lookback`"});
    }
    older = found;
    if (floor == counted.first) {
      floor = std::min(new_floor, counted.second);
      for (const auto& [start, count] : counts) older += start < floor ? count : 0;
    }
    older += total(floor, new_floor) - total(new_floor, floor);
    floor = new_floor;
    recount_failed_ = false;
    context().clear_condition(options_.backfill_code, "check");
  } catch (const ConnectorError& error) {
    refresh();               // throws if the whole server is failing
    recount_failed_ = true;  // a store that is too large to count is still read
    context().set_condition({.code = options_.backfill_code,
                             .subject = "check",
                             .text = "cannot check for backfilled points: " + error.outcome().text,
                             .hint = "if it lasts, raise `timeout`, or set `since` so that fewer points are counted"});
  }
  if (is_due || recount_failed_) recount_ns_ = start_ns + ((kRecountPause + 1) * (context().monotonic_ns() - start_ns));
}

}  // namespace sluice
