// SPDX-License-Identifier: Apache-2.0
// Random changes, migrations, snapshots, outages and crashes. SLUICE_TEST_SEED gives the first seed, and SLUICE_MIRROR_SEEDS their number.
#include <algorithm>
#include <cstdlib>
#include <iostream>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <sluice/change/fingerprint.hpp>
#include <sluice/mirror/marks.hpp>

#include "tests/unit/sdk/mirror/model_alarms.hpp"

namespace sluice::mirror::simulation {
namespace {

struct Crash : std::exception {};

class Simulation {
 public:
  explicit Simulation(std::uint64_t seed) : random_(seed) {
    db_.atomicity = static_cast<Atomicity>(std::max<std::size_t>(pick(4), 1) - 1);
    db_.has_columns = db_.atomicity != Atomicity::kNone || pick(2) == 0;
    db_.swaps_tables = pick(2) == 0;
    db_.retypes = pick(4) > 0;
    db_.rejects_poison = source_.has_poison = pick(3) == 0;
    source_.has_bulk_changes = pick(3) > 0;
    db_.rounds = pick(2) == 0;
    db_.fault_point = [this] { fault_point(); };
  }

  void run() {
    for (std::size_t steps = 20 + pick(60); steps > 0; --steps) {
      source_.step();
      while (pick(2) == 0) survive([&] { drive_sink(); });
    }
    fault_period_ = 0;
    db_.rejects_poison = false;
    for (int round = 0; round < 4; ++round) {
      source_.finish_snapshots();
      source_.history.emplace_back("drain");
      sink_.drain();
      alarms_.check(/*has_maintained=*/true);
      repair();
    }
    compare();
    check_remains();
  }

  [[nodiscard]] std::string describe() const {
    std::string log;
    for (const auto& [topic, records] : source_.topics) {
      for (std::size_t i = 0; i < records.size(); ++i) {
        log += fmt::format("\n{}@{} {}", topic, i, records[i].payload.value_or(""));
        for (const auto& [name, value] : records[i].headers) log += ' ' + value;
      }
    }
    return fmt::format("atomicity {}, columns {}, swaps {}, retypes {}, poison {}, drops {}\n{}{}", static_cast<int>(db_.atomicity),
                       db_.has_columns, db_.swaps_tables, db_.retypes, source_.has_poison, drops_targets_, fmt::join(source_.history, "\n"),
                       log);
  }

 private:
  [[nodiscard]] std::size_t pick(std::size_t count) { return random_() % count; }

  void fault_point() {
    if (has_crashed_) throw Crash();
    check_anchors();
    if (fault_period_ == 0 || pick(fault_period_) > 0) return;
    has_crashed_ = pick(2) == 0;
    if (has_crashed_) throw Crash();
    throw ConnectorError("memory.outage", "the connection is lost");
  }

  [[nodiscard]] bool shows(const std::string& anchor) const {
    const auto has_anchor = [&](const auto& row) {
      return std::ranges::any_of(row.second, [&](const auto& value) { return value.second == anchor; });
    };
    return std::ranges::any_of(
        db_.tables, [&](const auto& table) { return !table.second.is_staging && std::ranges::any_of(table.second.rows, has_anchor); });
  }

  void check_anchors() const {
    for (const std::string& anchor : anchors_) {
      if (!shows(anchor)) throw std::logic_error("readers miss the row " + anchor);
    }
  }

  void survive(const std::function<void()>& action) {
    try {
      action();
    } catch (const Crash&) {
      source_.history.emplace_back("crash");
      has_crashed_ = false;
      sink_.stop();
    } catch (const OutcomeError& error) {
      if (error.outcome().code != "memory.outage") throw;
      source_.history.emplace_back("outage");
      alarms_.note_outage();
    }
  }

  void drive_sink() {
    const std::size_t kind = pick(20);
    if (kind == 0) {
      db_.rejects_poison = source_.has_poison && !db_.rejects_poison;
      source_.history.push_back(fmt::format("reject poison: {}", db_.rejects_poison));
    } else if (kind == 1) {
      drop_a_target();
    } else if (kind < 5) {
      source_.history.emplace_back("maintain");
      sink_.maintain();
      alarms_.check(/*has_maintained=*/true);
      repair();
    } else if (kind < 9) {
      source_.history.emplace_back("checkpoint");
      sink_.checkpoint();
      alarms_.check(/*has_maintained=*/false);
      note_anchors();
    } else if (!source_.topics.empty()) {
      const std::string& topic = std::next(source_.topics.begin(), static_cast<std::ptrdiff_t>(pick(source_.topics.size())))->first;
      const std::size_t count = 1 + pick(pick(2) == 0 ? 5 : 60);
      source_.history.push_back(fmt::format("deliver {} of {} from {}", count, topic, source_.topics[topic].size() - sink_.lag(topic)));
      sink_.deliver(topic, count);
      alarms_.check(/*has_maintained=*/false);
    }
  }

  void drop_a_target() {
    if (!drops_targets_ || db_.tables.empty()) return;
    const auto table = std::next(db_.tables.begin(), static_cast<std::ptrdiff_t>(pick(db_.tables.size())));
    if (table->second.is_staging) return;
    source_.history.push_back("drop the target " + table->first);
    sink_.stop();
    alarms_.note_dropped_target(table->first);
    db_.tables.erase(table);
  }

  void note_anchors() {
    if (drops_targets_ || source_.has_poison || !db_.retypes) return;
    for (const auto& [id, table] : source_.tables) {
      if (!table.has_anchor || !table.loaded_at || sink_.committed[table.loaded_at->first] < table.loaded_at->second) continue;
      // After a rename, the row may come from an attempt at the next snapshot, which a crash repeats.
      if (table.loaded_at->first != "all" && table.loaded_at->first != "public." + table.name) continue;
      if (shows(ModelSource::anchor_of(table))) anchors_.insert(ModelSource::anchor_of(table));
    }
  }

  // As the daemon does for `request_snapshots`.
  void repair() {
    for (const TableStatus& table : sink_.host.tables()) {
      if (table.needs_snapshot) source_.request_snapshot(table.name);
    }
  }

  void compare() {
    std::map<std::string, std::string> states;
    for (const TableStatus& table : sink_.host.tables()) states[table.name] = table.state + table.text;
    for (const auto& [id, table] : source_.tables) {
      EXPECT_EQ(rows_of(db_, table.name), source_.rows_of(table)) << table.name;
      EXPECT_EQ(states["public." + table.name], "streaming") << table.name;
    }
    EXPECT_TRUE(sink_.dead_letters.empty());
  }

  // The status must name each copy that has no source table. A table that the source has dropped can stay held, with its queue.
  void check_remains() {
    std::set<std::string> tables;
    std::set<std::string> queues;
    for (const auto& [id, table] : source_.tables) tables.insert(table.name);
    for (const Condition& condition : sink_.host.conditions()) {
      if (condition.code == "value.rounded") continue;
      const std::string name = table_of(condition);
      EXPECT_FALSE(source_.has_table(name)) << condition.text;
      EXPECT_TRUE(condition.code != kDroppedCode || db_.tables.contains(name) || alarms_.has_dropped_target(name))
          << "no copy: " << condition.text;
      tables.insert(name);
      if (condition.code == "mirror.held" || condition.code == "mirror.reloading") tables.insert(staging_table({.table = name}));
      if (condition.code == "mirror.held") queues.insert(fmt::format(":queue:{:x}", cdc::Fingerprint().add(name).value()));
    }
    for (const auto& [name, table] : db_.tables)
      EXPECT_TRUE(tables.contains(name) || alarms_.is_unannounced(name)) << "table " << name << " is left over";
    for (const auto& [key, value] : db_.state) {
      const std::size_t at = key.find(":queue:");
      EXPECT_TRUE(at == std::string::npos || queues.contains(key.substr(at, key.rfind(':') - at))) << key << " is left over";
    }
  }

  std::mt19937_64 random_;
  Database db_;
  ModelSource source_{random_, pick(2) == 0};
  ModelSink sink_{db_, source_.topics};
  ModelAlarms alarms_{db_, source_, sink_};
  std::size_t fault_period_ = pick(5) == 0 ? 0 : 20 + pick(200);
  const bool drops_targets_ = pick(6) == 0;
  bool has_crashed_ = false;
  std::set<std::string> anchors_;
};

std::uint64_t number_from(const char* variable, std::uint64_t fallback) {
  const char* const given = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe): no other thread runs
  return given == nullptr ? fallback : std::stoull(given);
}

// Only the first seed that fails prints its history.
void simulate(std::uint64_t seed) {
  const ::testing::TestResult& result = *::testing::UnitTest::GetInstance()->current_test_info()->result();
  const int earlier_failures = result.total_part_count();
  Simulation simulation(seed);
  try {
    simulation.run();
  } catch (const std::exception& error) {
    ADD_FAILURE() << error.what();
  }
  if (result.total_part_count() == earlier_failures) return;
  std::cout << "SLUICE_TEST_SEED=" << seed << " SLUICE_MIRROR_SEEDS=1\n" << (earlier_failures == 0 ? simulation.describe() : "") << '\n';
}

TEST(MirrorSimulation, RareHistoriesEndEqual) {
  for (const std::uint64_t seed : {3632, 12012, 20146, 106883, 108858, 110388, 112777, 114202, 205190, 207656, 210380, 214073})
    simulate(seed);
  simulate(3380073334);  // a flush for a new column of originals meets a rejected row
}

TEST(MirrorSimulation, TheTargetEndsEqualToItsSource) {
  const std::uint64_t first = number_from("SLUICE_TEST_SEED", std::random_device()());
  const std::uint64_t count = number_from("SLUICE_MIRROR_SEEDS", 300);
  std::cout << "SLUICE_TEST_SEED=" << first << '\n';
  for (std::uint64_t seed = first; seed < first + count; ++seed) simulate(seed);
}

}  // namespace
}  // namespace sluice::mirror::simulation
