// SPDX-License-Identifier: Apache-2.0
// sluice-sim: groups of replicas from seeds. A seed is a world of three or five nodes under every fault, with a metadata group whose
// commands create and delete others; the same seed is the same run, event by event. Every tenth one also has a world of a single node, and
// every fiftieth one runs a group as the daemon does, each replica in a node::GroupHost over its own log on a simulated disk.
//
//     sluice-sim --first-seed N --seeds K              a range; ends at the first seed in which something is wrong
//     sluice-sim --seed N [--until-event E]            one, with a line per event
//     ... --hashes                                     a line per seed with the hash of its events
//     sluice-sim --overload [--fixed-timeouts] ...     a range of clusters on which work takes time; reports every seed that fails
//
// Exit codes: 0 all is well, 1 something was wrong, 2 usage, 3 nothing was wrong and too little happened for that to mean anything.
#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <string>
#include <string_view>

#include <unistd.h>

#include "tests/simulation/node/group_run.hpp"
#include "tests/simulation/node/overload_world.hpp"
#include "tests/simulation/vsr/world_chaos.hpp"

namespace sluice::vsr {
namespace {

enum ExitCode : int { kWell = 0, kWrong = 1, kUsage = 2, kVacuous = 3 };

// What a hundred seeds exercise at the least, on average.
struct Floor {
  std::string_view name;
  std::size_t per_hundred_seeds;
  std::size_t seen;
  bool takes_several = false;  // replicas: a single one has nobody to hear, to lose or to follow

  [[nodiscard]] std::size_t least(std::uint64_t seeds, std::size_t nodes) const {
    return takes_several && nodes == 1 ? 0 : per_hundred_seeds * seeds / 100;
  }
};
constexpr std::uint64_t kSeedsForFloors = 50;  // fewer say nothing on average
constexpr std::uint64_t kSeedsPerSingle = 10;
constexpr std::uint64_t kSeedsPerHosts = 50;
// What each seed has at the least.
constexpr std::size_t kEventsMin = 10'000;
constexpr std::size_t kGroupsMin = 3;
constexpr std::size_t kReplicasMin = 3;

std::uint64_t g_seed = 0;  // under way, for the handler

// An assertion of a replica is a finding like any other: name its seed.
extern "C" void on_abort(int) {
  std::array<char, 32> digits{};
  std::size_t at = digits.size();
  std::uint64_t rest = g_seed;
  do {
    digits.at(--at) = static_cast<char>('0' + rest % 10);
    rest /= 10;
  } while (rest != 0);
  constexpr std::string_view kBefore = "seed ";
  constexpr std::string_view kAfter = ": aborted\n";
  (void)!write(STDOUT_FILENO, kBefore.data(), kBefore.size());
  (void)!write(STDOUT_FILENO, digits.data() + at, digits.size() - at);
  (void)!write(STDOUT_FILENO, kAfter.data(), kAfter.size());
  _exit(kWrong);
}

// What was wrong in a group of real hosts.
std::string run_hosts(std::size_t turn, Totals& totals) {
  const auto& modes = sim::kGroupModes;
  const sim::GroupMode& mode = modes.at(turn % modes.size());
  const sim::GroupRun run = sim::run_group(mode, turn);
  ++totals.on_hosts;
  totals.on_hosts_committed += run.counts.committed;
  totals.on_hosts_installed += run.counts.installs;
  return run.wrong.empty() ? std::string() : std::string("hosts ") + mode.name + ": " + run.wrong;
}

struct Outcome {
  std::string wrong;  // by the name of the invariant; empty if nothing
  std::uint64_t hash = 0;
};

// `nodes`: 0 if the seed decides.
Outcome run_seed(std::uint64_t seed, std::size_t nodes, Totals& totals, const std::function<void(const std::string&)>& trace = {}) {
  g_seed = seed;
  Outcome outcome;
  const auto run_world = [&](std::size_t count) {
    WorldChaos chaos(seed, count, totals);
    chaos.trace_to(trace);
    outcome.wrong = chaos.run();
    outcome.hash = outcome.hash * 31 + chaos.world().hash();
    return chaos.world().groups();
  };
  const std::size_t before = totals.counts.events;
  const std::size_t count = nodes != 0 ? nodes : node_count_of(seed);
  totals.fewest_groups = std::min(totals.fewest_groups, run_world(count));
  totals.fewest_events = std::min(totals.fewest_events, totals.counts.events - before);
  totals.fewest_replicas = std::min(totals.fewest_replicas, count);
  if (outcome.wrong.empty() && nodes == 0 && seed % kSeedsPerSingle == 0) run_world(1);
  if (outcome.wrong.empty() && nodes != 1 && seed % kSeedsPerHosts == 0) outcome.wrong = run_hosts(seed / kSeedsPerHosts, totals);
  return outcome;
}

// Whether each seed was a world, whatever else there was. A single node is none.
bool are_worlds(const Totals& totals, std::size_t nodes) {
  if (nodes == 1) return true;
  bool all = true;
  const auto expect = [&all](std::string_view what, std::size_t fewest, std::size_t least) {
    if (fewest >= least) return;
    all = false;
    std::printf("too little: %zu %.*s in one seed, at least %zu are to be expected\n", fewest, static_cast<int>(what.size()), what.data(),
                least);
  };
  expect("events", totals.fewest_events, kEventsMin);
  expect("groups", totals.fewest_groups, kGroupsMin);
  expect("replicas", totals.fewest_replicas, kReplicasMin);
  return all;
}

int replay(std::uint64_t seed, std::size_t nodes, std::size_t until_event) {
  std::size_t event = 0;
  const auto trace = [&](const std::string& text) {
    if (++event == until_event) std::exit(kWell);
    std::printf("%6zu %s\n", event, text.c_str());
  };
  Totals totals;
  const Outcome outcome = run_seed(seed, nodes, totals, trace);
  std::printf("seed %llu: %s, %zu events, hash %016llx\n", static_cast<unsigned long long>(seed),
              outcome.wrong.empty() ? "well" : outcome.wrong.c_str(), totals.counts.events, static_cast<unsigned long long>(outcome.hash));
  if (!outcome.wrong.empty()) return kWrong;
  return are_worlds(totals, nodes) ? kWell : kVacuous;
}

// `nodes`: of every world; 0 if the seeds decided.
int judge(const Totals& totals, std::uint64_t seeds, std::size_t nodes) {
  const bool of_any_size = nodes == 0;
  const std::array floors{Floor{"events", 200'000, totals.counts.events},
                          Floor{"groups of one", of_any_size ? 10U : 0U, totals.of_one},
                          Floor{"groups of three", of_any_size ? 150U : 0U, totals.of_three},
                          Floor{"groups of five", of_any_size ? 50U : 0U, totals.of_five},
                          Floor{"answered", 10'000, totals.answered},
                          Floor{"requests repeated", 1'000, totals.counts.repeated_requests},
                          Floor{"known requests", 100, totals.counts.known_requests, true},
                          Floor{"crashes", 1'000, totals.crashes},
                          Floor{"crashes amid writes", 100, totals.counts.crashes_amid},
                          Floor{"in doubt", 200, totals.doubts, true},
                          Floor{"disks lost", 200, totals.wipes, true},
                          Floor{"old disks refused", 50, totals.counts.restored, true},
                          Floor{"back from a lost disk", 100, totals.counts.recalled, true},
                          Floor{"two in doubt", of_any_size ? 40U : 0U, totals.both_lost},
                          Floor{"fenced", 100, totals.fences},
                          Floor{"views", 1'000, totals.counts.views},
                          Floor{"truncations", 30, totals.counts.truncations, true},
                          Floor{"entries sent again", 20'000, totals.counts.repaired, true},
                          Floor{"messages lost", 50'000, totals.counts.lost, true},
                          Floor{"messages repeated", 10'000, totals.counts.repeated, true},
                          Floor{"cuts", 2'000, totals.cuts, true},
                          Floor{"stalls", 1'000, totals.stalls},
                          Floor{"bursts", 200, totals.bursts},
                          Floor{"bad primaries replaced", 50, totals.abdications, true},
                          Floor{"power cuts", 100, totals.power_cuts},
                          Floor{"ends of all logs lost", 4, totals.ends_lost, true},
                          Floor{"end of one log kept", 20, totals.ends_kept, true},
                          Floor{"quorums of disks lost", 6, totals.quorums_lost, true},
                          Floor{"processes paused", 500, totals.counts.pauses},
                          Floor{"clocks set wrong", 100, totals.clock_steps},
                          Floor{"full disks", 100, totals.full_disks},
                          Floor{"all disks full", 100, totals.all_full},
                          Floor{"nodes unfit to lead", 500, totals.counts.unfit, true},
                          Floor{"doubles refused", 40, totals.counts.doubles, true},
                          Floor{"groups created", 200, totals.groups.created},
                          Floor{"groups left by all nodes", 50, totals.groups.deleted},
                          Floor{"groups created again", 30, totals.groups.recreated},
                          Floor{"born in a later view", 100, totals.groups.born_later, true},
                          Floor{"messages for an earlier group", 100, totals.counts.strays, true},
                          Floor{"catalogs transferred", 20, totals.groups.caught_up, true},
                          Floor{"nodes with a new disk", 20, totals.disks_replaced, true},
                          Floor{"late notices", 2'000, totals.counts.late_notices},
                          Floor{"checkpoints", 500, totals.counts.checkpoints},
                          Floor{"checkpoints installed", 50, totals.counts.installs, true},
                          Floor{"installations resumed", 5, totals.counts.resumed, true},
                          Floor{"chunks damaged", 10, totals.counts.damaged, true},
                          Floor{"born late", 100, totals.counts.births, true},
                          Floor{"groups in real hosts", 2, totals.on_hosts, true},
                          Floor{"entries committed there", 300, totals.on_hosts_committed, true},
                          Floor{"checkpoints installed there", 0, totals.on_hosts_installed, true}};
  std::printf("%llu seeds:", static_cast<unsigned long long>(seeds));
  for (const Floor& floor : floors) {
    std::printf(" %zu %.*s,", floor.seen, static_cast<int>(floor.name.size()), floor.name.data());
  }
  std::printf(" %zu events of one seed at least, %zu groups of one seed at least, %zu replicas of one seed at least, ",
              totals.fewest_events, totals.fewest_groups, totals.fewest_replicas);
  std::printf("%zu messages of one step at most\n", totals.counts.sends_max);
  bool vacuous = !are_worlds(totals, nodes);
  if (seeds < kSeedsForFloors) return vacuous ? kVacuous : kWell;
  for (const Floor& floor : floors) {
    const std::size_t least = floor.least(seeds, nodes);
    if (floor.seen >= least) continue;
    vacuous = true;
    std::printf("too little: %zu %.*s, at least %zu are to be expected\n", floor.seen, static_cast<int>(floor.name.size()),
                floor.name.data(), least);
  }
  return vacuous ? kVacuous : kWell;
}

int run_range(std::uint64_t first, std::uint64_t seeds, std::size_t nodes, bool hashes) {
  Totals totals;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    const Outcome outcome = run_seed(seed, nodes, totals);
    if (hashes) std::printf("%llu %016llx\n", static_cast<unsigned long long>(seed), static_cast<unsigned long long>(outcome.hash));
    if (outcome.wrong.empty()) continue;
    std::printf("seed %llu: %s\n", static_cast<unsigned long long>(seed), outcome.wrong.c_str());
    return kWrong;
  }
  return judge(totals, seeds, nodes);
}

int run_overloads(std::uint64_t first, std::uint64_t seeds, bool fixed_timeouts) {
  std::uint64_t failed = 0;
  for (g_seed = first; g_seed < first + seeds; ++g_seed) {
    const std::string wrong = sim::run_overload(static_cast<sim::OverloadKind>(g_seed % sim::kOverloadKinds), g_seed, fixed_timeouts);
    if (wrong.empty()) continue;
    ++failed;
    fmt::print("seed {}: {}\n", g_seed, wrong);
  }
  fmt::print("{} of {} seeds failed\n", failed, seeds);
  return failed == 0 ? kWell : kWrong;
}

int run(int argc, char** argv) {
  CLI::App app{"Groups of replicas under simulated faults, from seeds"};
  std::uint64_t first = 1;
  std::uint64_t seeds = 1000;
  std::uint64_t seed = 0;
  std::size_t until_event = 0;  // they are counted from 1
  std::size_t replicas = 0;
  bool hashes = false;
  bool overloads = false;
  bool fixed_timeouts = false;
  app.add_option("--first-seed", first, "The first of a range")->capture_default_str();
  app.add_option("--seeds", seeds, "How many")->capture_default_str();
  app.add_option("--replicas", replicas, "1, 3 or 5; without it the seed decides")->check(CLI::IsMember({1, 3, 5}));
  app.add_flag("--hashes", hashes, "Print the hash of each seed");
  const auto* one = app.add_option("--seed", seed, "This one, with a line per event");
  app.add_option("--until-event", until_event, "End before the line with that number; with --seed")->needs("--seed");
  auto* overload = app.add_flag("--overload", overloads, "Run clusters that are short of CPU or disk speed")
                       ->excludes("--seed", "--replicas", "--hashes");
  app.add_flag("--fixed-timeouts", fixed_timeouts, "Ignore the load in timeouts, which must fail")->needs(overload);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kWell : kUsage;
  }
  std::signal(SIGABRT, on_abort);
  if (overloads) return run_overloads(first, seeds, fixed_timeouts);
  if (one->count() == 0) return run_range(first, seeds, replicas, hashes);
  return replay(seed, replicas, until_event);
}

}  // namespace
}  // namespace sluice::vsr

int main(int argc, char** argv) {
  return sluice::vsr::run(argc, argv);
}
