// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include <sluice/context.hpp>
#include <sluice/duration.hpp>
#include <sluice/paging/bookmark.hpp>
#include <sluice/paging/page.hpp>
#include <sluice/paging/source.hpp>

namespace sluice {

// Base of a source whose store can count and read by time, but does not expose the order of its writes. It counts the values in each recent
// window, and reads a window again if its count changes. It warns if the total of all older values rises. It misses a write that leaves
// the count unchanged. A one-off job also reads the values with future times. Times are nanoseconds since 1970, and a range includes
// `from` but not `to`. [worker]
class CountedSource : public PagedSource {
 public:
  static constexpr std::int64_t kSecond = 1'000'000'000;
  static constexpr std::int64_t kWindow = 10 * kSecond;
  static constexpr std::int64_t kTimeMax = 9'223'000'000 * kSecond;  // the first read starts at -kTimeMax
  static constexpr Duration kLookbackMax = std::chrono::hours(24);

  struct Options {
    Duration poll_interval;
    Duration delay;     // the age at which a value is read; a one-off job does not wait
    Duration lookback;  // how long after `delay` a late value is still read, at most kLookbackMax
    // A literal: the code of the warnings. Their hints name the settings `since`, `lookback` and `timeout`.
    const char* backfill_code;
    // Whether a repeated item replaces the earlier one. If not, only the first run of a one-off job reads future values.
    bool has_keys = false;
    std::uint32_t page_size = PagingOptions{}.page_size;  // read asks for current_page_size() items
  };
  // The keys are the starts of the windows, which are multiples of kWindow.
  using WindowCounts = std::map<std::int64_t, std::int64_t, std::greater<>>;

 protected:
  CountedSource(Context& context, const Options& options);

  // Returns the number of values in each window of the range that has any.
  [[nodiscard]] virtual WindowCounts count_windows(std::int64_t from, std::int64_t to) = 0;
  // Returns the number of values in a range of any length.
  [[nodiscard]] virtual std::int64_t count_range(std::int64_t from, std::int64_t to) = 0;
  // Returns the first items of the range and moves `from` past them, or to `to` if no more follow. Each has its event time.
  [[nodiscard]] virtual std::vector<Item> read(std::int64_t& from, std::int64_t to) = 0;
  // Reloads whatever read depends on, such as a schema, once new reads are planned. It must throw if the store is down: it also runs after
  // count_range has failed, and the source continues with a warning if it succeeds.
  virtual void refresh() = 0;
  // Runs when a read is planned that emits earlier items again.
  virtual void on_repeat() {}

  void connect() override { refresh(); }
  Page fetch(const PageRequest& request) final;

 private:
  Offsets plan(Offsets stored);
  void watch_older(Offsets& offsets, const WindowCounts& counts, std::pair<std::int64_t, std::int64_t> counted, std::int64_t new_floor);

  Options options_;
  std::uint64_t recount_ns_ = 0;
  bool recount_failed_ = false;
  bool has_planned_ = false;
};

}  // namespace sluice
