// SPDX-License-Identifier: Apache-2.0
// A crash at every operation of the state log, each way in which the machine may end, and the start after it.
#include <map>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "core/node/replication/state_log.hpp"
#include "tests/simulation/storage/aftermath.hpp"
#include "tests/simulation/storage/extent.hpp"

namespace sluice::sim {
namespace {

using node::GroupDirectory;
using node::StateLog;

constexpr std::uint32_t kSteps = 14;
constexpr std::uint64_t kCompactedBytes = 800;

GroupDirectory group_of(std::uint32_t number) {
  return {GroupId(number), Incarnation(1)};
}

// The views that each group has asked for and that it was told are durable.
struct Views {
  std::map<GroupDirectory, View> asked;
  std::map<GroupDirectory, View> durable;
};

// Groups 0 to 2 begin a view in turn, and now and then all at once.
Result<void> go_on(StateLog& log, std::uint32_t from, std::uint32_t to, Views& views) {
  for (std::uint32_t view = from; view <= to; ++view) {
    std::vector<StateLog::Record> records;
    std::vector<GroupDirectory> groups;
    for (std::uint32_t group = 0; group < 3; ++group) {
      if (view % 4 != 0 && view % 3 != group) continue;
      const vsr::StateRecord record{
          .view = View(view), .log_view = View(view), .commit = {}, .doubtful_to = {}, .headers = {}, .installing = {}};
      groups.push_back(group_of(group));
      records.push_back({groups.back(), vsr::encode_state(GroupId(group), Incarnation(1), record)});
      views.asked[groups.back()] = View(view);
    }
    SLUICE_CHECK(log.append(records));
    for (const GroupDirectory group : groups) views.durable[group] = View(view);
  }
  return {};
}

std::string broken_promise(const StateLog& log, const Views& views) {
  for (const auto& [group, asked] : views.asked) {
    const auto found = log.find(group);
    const View view = found ? found->view : View(0);
    const auto durable = views.durable.find(group);
    if (view > asked) return fmt::format("group {} is in view {}, which it never asked for", group.group, view);
    if (durable != views.durable.end() && view < durable->second)
      return fmt::format("group {} was in view {} and is in {}", group.group, durable->second, view);
  }
  return "";
}

Result<void> run(SimStorage& machine, Views& views) {
  SLUICE_CHECK(machine.process().make_directories("/data"));
  SLUICE_TRY(const auto log, StateLog::open(machine.process(), "/data", kCompactedBytes));
  return go_on(*log, 1, kSteps, views);
}

TEST(StateLogAtEveryCrash, ForgetsNothingThatWasDurable) {
  SimStorage whole(kExt4);
  Views all;
  ASSERT_TRUE(run(whole, all).has_value());
  const std::uint64_t operations = whole.plan().operations();
  std::uint64_t points = 0;
  for (std::uint64_t at = 1; at <= operations; ++at) {
    for (const FaultPoint point : kPoints) {
      for (const Aftermath& aftermath : process_crash_and(power_losses(runs_in_full() ? 8 : 2))) {
        SimStorage machine(kExt4);
        machine.plan().add(Fault::crash(at, point));
        Views views;
        ASSERT_FALSE(run(machine, views).has_value());
        aftermath.happen(machine);
        machine.plan().restart();
        ASSERT_TRUE(machine.process().make_directories("/data").has_value());
        const auto log = StateLog::open(machine.process(), "/data", kCompactedBytes);
        ASSERT_TRUE(log.has_value()) << log.error().to_string() << "\n" << aftermath.name << " at operation " << at;
        ASSERT_EQ(broken_promise(**log, views), "") << aftermath.name << " at operation " << at;
        ASSERT_TRUE(go_on(**log, kSteps + 1, kSteps + 3, views).has_value());
        machine.power_loss(PowerLoss::kNothing);
        const auto again = StateLog::open(machine.process(), "/data", kCompactedBytes);
        ASSERT_TRUE(again.has_value()) << again.error().to_string();
        ASSERT_EQ(broken_promise(**again, views), "") << "at the second start, " << aftermath.name << " at operation " << at;
        ++points;
      }
    }
  }
  fmt::print("{} crash points of {} operations\n", points, operations);
}

// What a failed sync leaves in the page cache looks durable to the next process.
TEST(StateLogAtEveryFailedSync, LosesNothingThatTheNextStartHasRead) {
  for (std::uint64_t at = 1;; ++at) {
    for (const FaultPoint point : kPoints) {
      SimStorage machine(kExt4);
      Fault fault = Fault::error(at, EIO, point);
      fault.kind = OperationKind::kSync;
      machine.plan().add(fault);
      Views views;
      if (run(machine, views)) {
        EXPECT_GT(at, kSteps) << "each step has a sync";
        return;
      }
      machine.process_crash();
      machine.plan().restart();
      {
        const auto log = StateLog::open(machine.process(), "/data", kCompactedBytes);
        ASSERT_TRUE(log.has_value()) << log.error().to_string();
        for (const auto& [group, asked] : views.asked) {
          if (const auto found = (*log)->find(group)) views.durable[group] = found->view;
        }
      }
      machine.power_loss(PowerLoss::kNothing);
      const auto log = StateLog::open(machine.process(), "/data", kCompactedBytes);
      ASSERT_TRUE(log.has_value()) << log.error().to_string();
      ASSERT_EQ(broken_promise(**log, views), "") << "sync " << at;
    }
  }
}

}  // namespace
}  // namespace sluice::sim
