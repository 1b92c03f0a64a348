// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/paging/counted_source.hpp>
#include <sluice/testing/source_driver.hpp>

namespace sluice::counted_test {
namespace {

using namespace std::chrono_literals;

struct TimesSource final : CountedSource {
  struct Config {
    static void bind(Binding<Config>& /*b*/) {}
  };
  static constexpr Descriptor kDescriptor{.id = "times", .summary = "Reads a set of times"};
  static inline std::multiset<std::int64_t> times;

  TimesSource(Config /*config*/, Context& context)
      : CountedSource(context, {.poll_interval = 0s, .delay = 0s, .lookback = 1h, .backfill_code = "times.backfill"}) {}
  void connect() override {}
  void refresh() override {}
  WindowCounts count_windows(std::int64_t from, std::int64_t to) override {
    WindowCounts counts;
    for (auto time = times.lower_bound(from); time != times.lower_bound(to); ++time) ++counts[*time / kWindow * kWindow];
    return counts;
  }
  std::int64_t count_range(std::int64_t from, std::int64_t to) override {
    return std::distance(times.lower_bound(from), times.lower_bound(to));
  }
  std::vector<Item> read(std::int64_t& from, std::int64_t to) override {
    std::vector<Item> items(static_cast<std::size_t>(count_range(from, to)), Item{.payload = "point"});
    from = to;
    return items;
  }
};

TEST(CountedSourceTest, RereadsAChangedWindowAndWarnsOfABackfill) {
  struct Step {
    Duration age;  // of the point that is written before the run
    std::size_t records;
    std::size_t warnings;
  };
  const std::chrono::nanoseconds now = std::chrono::system_clock::now().time_since_epoch();
  std::optional<std::string> state;
  TimesSource::times.clear();
  for (const Step& step : {Step{48h, 1, 0}, Step{1min, 1, 0}, Step{5min, 1, 0}, Step{5min, 2, 0}, Step{24h, 0, 1}}) {
    TimesSource::times.insert((now - step.age).count());
    testing::SourceOf<TimesSource> source;
    source.host().run_once();
    source.host().use_manual_clock();
    ASSERT_FALSE(source->open("{}", state));
    std::size_t records = 0;
    for (int polls = 0; polls < 20; ++polls) {
      records += source->poll({.max_records = 100}).records.size();
      if (source->batches_in_flight() == 0) continue;
      ASSERT_FALSE(source->ack());
    }
    EXPECT_EQ(records, step.records);
    EXPECT_EQ(source.host().conditions().size(), step.warnings);
    state = source->stored_state();
  }
}

}  // namespace
}  // namespace sluice::counted_test
