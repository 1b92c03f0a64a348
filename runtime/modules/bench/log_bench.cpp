// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/bench/log_bench.hpp"

#include <algorithm>
#include <functional>
#include <tuple>

#include <fmt/format.h>

#include "core/base/random.hpp"
#include "core/log/format/segment_page.hpp"
#include "core/log/write/unsynced_budget.hpp"
#include "runtime/modules/bench/log_floor.hpp"
#include "runtime/modules/bench/log_run.hpp"
#include "runtime/modules/bench/warm_memory.hpp"

namespace sluice::bench {
namespace {

constexpr std::uint64_t kPollBytes = 1u << 20;
// How often a case is measured that is over in a few milliseconds.
constexpr std::size_t kReadRounds = 15;
constexpr std::size_t kWriteRounds = 7;
// A device that is fast in one second and slow in the next must be so for both.
constexpr std::uint32_t kDurableRounds = 5;
constexpr std::uint32_t kFloorWrites = 800;  // of one round
constexpr std::size_t kPairs = 9;
constexpr std::uint32_t kInPipeline = 100;  // batches on their way that a replica has prepared; what is beyond its 127 waits before the log
constexpr std::uint64_t kWarmBytes = 2 * kBenchFileBytesMax;  // batches in memory, and the file that they go to
constexpr std::uint64_t kOnTheirWayBytes = 2u << 20;          // of a producer that does not wait for each answer
constexpr std::uint64_t kOnTheirWayMin = 8;
constexpr std::uint64_t kOnTheirWayMax = 256;

// The shapes of the cases: records of a batch and bytes of a record.
struct Shape {
  std::uint32_t records;
  std::uint32_t record_bytes;
};
constexpr Shape kSmall{10, 100};    // 1.7 kB stored
constexpr Shape kMedium{8, 100};    // 1.4 kB
constexpr Shape kLarge{126, 1000};  // 132 kB
constexpr Shape kTiny{1, 160};      // 400 B

constexpr const char* kOneProducer = "1 producer, fsync";
constexpr const char* kEightProducers = "8 producers, fsync, 1 partition";
constexpr const char* kManyPartitions = "64 partitions, 1 producer each, fsync";
constexpr const char* kOffLarge = "fsync off, 132 KB batches";
constexpr const char* kOffMedium = "fsync off, 1.3 KB batches";
constexpr const char* kPoll = "sequential poll, warm";
constexpr const char* kWalkSmall = "recovery walk, 1.7 KB entries";
constexpr const char* kWalkTiny = "recovery walk, 400 B entries";
constexpr const char* kHostOff = "group host against the log alone, fsync off";
constexpr const char* kHostFsync = "group host against the log alone, fsync";
constexpr const char* kLadder = "ladder";

struct Case {
  const char* name;
  std::function<Result<void>()> measure;
};

const char* name_of(Placement placement) {
  return placement == Placement::kInShard ? "in_shard" : "own";
}

// Carries what one run of the bench needs from case to case.
class LogBench {
 public:
  explicit LogBench(const LogBenchOptions& options) : options_(options) {}

  Result<std::vector<LogFigure>> run() {
    std::vector<Case> cases;
    for (const Placement placement : {Placement::kInShard, Placement::kOwnThreads}) {
      cases.push_back({kOneProducer, [this, placement] { return one_producer(placement); }});
      cases.push_back({kEightProducers, [this, placement] { return eight_producers(placement); }});
      cases.push_back({kOffLarge, [this, placement] { return fsync_off(kOffLarge, kLarge, placement, 0.9, 0.8); }});
      cases.push_back({kOffMedium, [this, placement] { return fsync_off(kOffMedium, kMedium, placement, 1.2, 0.5); }});
    }
    cases.push_back({kManyPartitions, [this] { return many_partitions(); }});
    cases.push_back({kPoll, [this] { return sequential_poll(); }});
    cases.push_back({kWalkSmall, [this] { return recovery_walk(kWalkSmall, kSmall, 0.8); }});
    cases.push_back({kWalkTiny, [this] { return recovery_walk(kWalkTiny, kTiny, 0.55); }});
    cases.push_back({kHostOff, [this]() -> Result<void> {
                       SLUICE_TRY(LogLoad load, off_load(kMedium, Placement::kInShard));
                       load.in_flight = kInPipeline;
                       return group_host(kHostOff, load);
                     }});
    cases.push_back({kHostFsync, [this] {
                       return group_host(
                           kHostFsync,
                           {.producers = 8, .records = kSmall.records, .record_bytes = kSmall.record_bytes, .batches = scaled(1000)});
                     }});
    SeededRandom random(options_.seed);
    for (std::size_t i = cases.size(); i > 1; --i) std::swap(cases[i - 1], cases[random.below(i)]);
    cases.push_back({kLadder, [this] { return ladder(); }});
    for (const Case& one : cases) {
      if (std::string_view(one.name).find(options_.only) == std::string_view::npos) continue;
      SLUICE_CHECK(use_memory_once(options_.scratch, kWarmBytes));
      SLUICE_CHECK(one.measure());
    }
    std::ranges::sort(figures_, {}, [](const LogFigure& figure) { return std::tie(figure.name, figure.placement, figure.metric); });
    return std::move(figures_);
  }

 private:
  [[nodiscard]] std::uint32_t scaled(std::uint32_t batches) const {
    return std::max<std::uint32_t>(20, static_cast<std::uint32_t>(batches * options_.scale));
  }
  [[nodiscard]] std::filesystem::path floor_file() const { return options_.scratch / "floor"; }

  // A run in a directory of its own, which `after` may still read and which is gone then.
  Result<LogRun> measure(const LogLoad& load, const std::function<Result<void>(const std::filesystem::path&)>& after = {}) {
    const std::filesystem::path directory = options_.scratch / fmt::format("log-{}", runs_++);
    std::filesystem::create_directories(directory);
    auto run = run_log_load(load, directory);
    Result<void> outcome;
    if (run && after) outcome = after(directory);
    std::filesystem::remove_all(directory);
    if (!outcome) return fail(std::move(outcome).error());
    return run;
  }

  static LogFigure figure_named(std::string name) {
    LogFigure figure;
    figure.name = std::move(name);
    return figure;
  }
  static LogFigure figure_of(const std::string& name, const LogLoad& load, const LogRun& run) {
    LogFigure figure = figure_named(name);
    figure.placement = name_of(load.placement);
    figure.producers = load.producers;
    figure.batch_records = load.records;
    figure.batch_bytes = run.bytes / run.batches;
    figure.records_per_s = static_cast<double>(run.records) / run.seconds;
    figure.mb_per_s = static_cast<double>(run.bytes) / run.seconds / 1e6;
    figure.latency = run.latencies.summary();
    figure.flushes = run.flushes;
    if (run.flushes > 0) figure.batches_per_flush = static_cast<double>(run.batches) / static_cast<double>(run.flushes);
    return figure;
  }
  void report(LogFigure figure, std::string metric, double ratio, std::optional<double> aim, Better better = Better::kHigher) {
    figure.metric = std::move(metric);
    figure.ratio = ratio;
    figure.aim = aim;
    figure.better = better;
    figures_.push_back(std::move(figure));
  }

  // Bytes per second.
  struct Rates {
    double log = 0;
    double floor = 0;
  };
  // The log and its floor in turn, so that both meet the same machine, and the median of each.
  static Result<Rates> in_turn(std::size_t rounds, const std::function<Result<double>()>& log,
                               const std::function<Result<double>()>& floor) {
    std::vector<double> of_log(rounds);
    std::vector<double> of_floor(rounds);
    for (std::size_t i = 0; i < rounds; ++i) {
      SLUICE_TRY(of_log[i], log());
      SLUICE_TRY(of_floor[i], floor());
    }
    std::ranges::sort(of_log);
    std::ranges::sort(of_floor);
    return Rates{of_log[rounds / 2], of_floor[rounds / 2]};
  }
  void report_rates(LogFigure figure, const Rates& rates, double aim) {
    figure.mb_per_s = rates.log / 1e6;
    figure.floor_mb_per_s = rates.floor / 1e6;
    report(std::move(figure), "bytes per second", rates.log / rates.floor, aim);
  }

  // A load of durable batches and, in turn with it, single durable writes of the bytes that one of its flushes had.
  struct Durable {
    LogRun run;  // all rounds together
    double floor_p50_us = 0;
  };
  Result<Durable> beside_writes(const LogLoad& load) {
    Durable all;
    Samples floor;
    for (std::uint32_t i = 0; i < kDurableRounds; ++i) {
      SLUICE_TRY(const LogRun run, measure(load));
      const std::uint64_t bytes = std::max<std::uint64_t>(run.bytes / std::max<std::uint64_t>(run.flushes, 1), 512);
      SLUICE_TRY(const Samples writes, floor_prewritten_dsync(floor_file(), bytes, kFloorWrites));
      floor.merge(writes);
      all.run.add(run);
    }
    all.floor_p50_us = floor.summary()->p50_us;
    return all;
  }

  Result<void> one_producer(Placement placement) {
    const LogLoad load{.records = kSmall.records, .record_bytes = kSmall.record_bytes, .batches = scaled(4000), .placement = placement};
    SLUICE_TRY(const Durable durable, beside_writes(load));
    LogFigure figure = figure_of(kOneProducer, load, durable.run);
    figure.floor_p50_us = durable.floor_p50_us;
    report(figure, "p50", figure.latency->p50_us / durable.floor_p50_us, placement == Placement::kInShard ? 1.4 : 2.0, Better::kLower);
    return {};
  }

  Result<void> eight_producers(Placement placement) {
    const bool in_shard = placement == Placement::kInShard;
    const LogLoad load{
        .producers = 8, .records = kSmall.records, .record_bytes = kSmall.record_bytes, .batches = scaled(9000), .placement = placement};
    SLUICE_TRY(const Durable durable, beside_writes(load));
    LogFigure figure = figure_of(kEightProducers, load, durable.run);
    figure.floor_p50_us = durable.floor_p50_us;
    const double batches_per_s = static_cast<double>(durable.run.batches) / durable.run.seconds;
    report(figure, "batches per flush", figure.batches_per_flush.value_or(0), 7);
    report(figure, "rate x floor", batches_per_s * durable.floor_p50_us / 1e6, in_shard ? 5 : 3);
    report(figure, "p50", figure.latency->p50_us / durable.floor_p50_us, in_shard ? 1.5 : 2.5, Better::kLower);
    return {};
  }

  Result<void> many_partitions() {
    const LogLoad one{.records = kSmall.records, .record_bytes = kSmall.record_bytes, .batches = scaled(2000)};
    SLUICE_TRY(const LogRun alone, measure(one));
    LogLoad many = one;
    many.producers = many.partitions = 64;
    many.batches = scaled(300);
    SLUICE_TRY(const LogRun run, measure(many));
    const auto rate = [](const LogRun& of) { return static_cast<double>(of.flushes) / of.seconds; };
    report(figure_of(kManyPartitions, many, run), "flushes over one's", rate(run) / rate(alone), 4);
    return {};
  }

  // Producers keep several batches on their way, as the client does.
  [[nodiscard]] Result<LogLoad> off_load(Shape shape, Placement placement) const {
    SLUICE_TRY(const entry::EntryDraft sample, make_batch(shape.records, shape.record_bytes));
    // Less than a shard may have without a sync: beyond that it is the device that is measured.
    const auto batches = static_cast<std::uint32_t>(log::kUnsyncedBytesMax * 3 / 4 / sample.stored_bytes());
    return LogLoad{
        .records = shape.records,
        .record_bytes = shape.record_bytes,
        .batches = std::min(batches, scaled(60'000)),
        .fsync = false,
        .placement = placement,
        .in_flight = static_cast<std::uint32_t>(std::clamp(kOnTheirWayBytes / sample.stored_bytes(), kOnTheirWayMin, kOnTheirWayMax))};
  }

  // The same load through a group and on its log by itself, in turn.
  Result<void> group_host(const char* name, LogLoad load) {
    std::vector<double> ratios;
    LogRun of_group;
    for (std::size_t i = 0; i < kPairs; ++i) {
      LogRun of_log;
      for (const bool replicated : {i % 2 == 0, i % 2 != 0}) {
        load.replicated = replicated;
        SLUICE_TRY((replicated ? of_group : of_log), measure(load));
      }
      ratios.push_back(of_log.seconds / of_group.seconds);
    }
    std::ranges::sort(ratios);
    LogFigure figure = figure_of(name, load, of_group);
    figure.spread = {ratios.front(), ratios.back()};
    report(std::move(figure), "rate over the log's", ratios[kPairs / 2], 0.9);
    return {};
  }

  Result<void> fsync_off(const std::string& name, Shape shape, Placement placement, double aim_in_shard, double aim_own) {
    const bool in_shard = placement == Placement::kInShard;
    SLUICE_TRY(const LogLoad load, off_load(shape, placement));
    LogRun run;
    const auto write = [&]() -> Result<double> {
      SLUICE_TRY(run, measure(load));
      return static_cast<double>(run.bytes) / run.seconds;
    };
    const auto floor = [&] { return floor_pwrite(floor_file(), run.bytes / run.batches, run.bytes); };
    SLUICE_TRY(const Rates rates, in_turn(kWriteRounds, write, floor));
    // Latencies are those of the last round.
    LogFigure figure = figure_of(name, load, run);
    figure.records_per_s = rates.log * static_cast<double>(run.records) / static_cast<double>(run.bytes);
    report_rates(std::move(figure), rates, in_shard ? aim_in_shard : aim_own);
    return {};
  }

  // A log of some 64 MiB with entries of that shape, and the file of its only segment.
  Result<void> with_filled_log(Shape shape,
                               const std::function<Result<void>(const std::filesystem::path&, const std::filesystem::path&)>& use) {
    SLUICE_TRY(const entry::EntryDraft sample, make_batch(shape.records, shape.record_bytes));
    const LogLoad load{.records = shape.records,
                       .record_bytes = shape.record_bytes,
                       .batches = std::max<std::uint32_t>(100, static_cast<std::uint32_t>(options_.scale * (64u << 20)) /
                                                                   static_cast<std::uint32_t>(sample.stored_bytes())),
                       .fsync = false};
    const auto run =
        measure(load, [&](const std::filesystem::path& directory) { return use(directory, directory / "0" / log::segment_name(Op(1))); });
    if (!run) return fail(run.error());
    return {};
  }

  Result<void> sequential_poll() {
    return with_filled_log(kSmall, [this](const auto& directory, const auto& segment) -> Result<void> {
      const auto poll = [&] { return run_sequential_poll(directory, kPollBytes); };
      const auto floor = [&] { return floor_pread(segment, kPollBytes, false); };
      SLUICE_TRY(const Rates rates, in_turn(kReadRounds, poll, floor));
      report_rates(figure_named(kPoll), rates, 0.7);
      return {};
    });
  }

  Result<void> recovery_walk(const std::string& name, Shape shape, double aim) {
    return with_filled_log(shape, [&](const auto& directory, const auto& segment) -> Result<void> {
      const auto walk = [&] { return run_recovery_walk(directory); };
      const auto floor = [&] { return floor_pread(segment, kPollBytes, true); };
      SLUICE_TRY(const Rates rates, in_turn(kReadRounds, walk, floor));
      report_rates(figure_named(name), rates, aim);
      return {};
    });
  }

  // 8 producers, one idea after the other: the first two by hand, then the log in its modes, then the log as it is.
  Result<void> ladder() {
    SLUICE_TRY(const entry::EntryDraft sample, make_batch(kSmall.records, kSmall.record_bytes));
    const LadderLoad by_hand{.batch_bytes = sample.stored_bytes(), .flushes = scaled(2000)};
    const std::pair<LadderStep, const char*> steps[] = {{LadderStep::kSerialSync, "ladder 1: log, then index synced"},
                                                        {LadderStep::kConcurrentSync, "ladder 2: + both at once"}};
    std::optional<double> first;
    for (const auto& [step, name] : steps) {
      SLUICE_TRY(const Samples samples, climb(step, by_hand, options_.scratch));
      LogFigure figure;
      figure.name = name;
      figure.producers = 8;
      figure.batch_records = kSmall.records;
      figure.batch_bytes = by_hand.batch_bytes;
      figure.latency = samples.summary();
      figure.batches_per_flush = 1;
      figure.records_per_s = kSmall.records * 1e6 / figure.latency->p50_us;
      if (!first) first = figure.records_per_s;
      report(figure, "records over step 1", *figure.records_per_s / *first, std::nullopt);
    }
    LogLoad eight{.producers = 8, .records = kSmall.records, .record_bytes = kSmall.record_bytes, .batches = scaled(3000)};
    const auto climb_on = [&](const char* name, bool index_sync, bool zeros_ahead) -> Result<void> {
      eight.index_sync = index_sync;
      eight.zeros_ahead = zeros_ahead;
      SLUICE_TRY(const LogRun run, measure(eight));
      LogFigure figure = figure_of(name, eight, run);
      report(figure, "records over step 1", *figure.records_per_s / *first, std::nullopt);
      return {};
    };
    SLUICE_CHECK(climb_on("ladder 3: + group commit", true, false));
    SLUICE_CHECK(climb_on("ladder 4: + pre-written", true, true));
    return climb_on("ladder 5: the log as it is", false, true);
  }

  const LogBenchOptions& options_;
  std::vector<LogFigure> figures_;
  int runs_ = 0;
};

}  // namespace

Result<std::vector<LogFigure>> run_log_bench(const LogBenchOptions& options) {
  return LogBench(options).run();
}

}  // namespace sluice::bench
