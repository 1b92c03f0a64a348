// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/module.hpp"

#include <CLI/CLI.hpp>

#include "runtime/app/commands/cli_commands.hpp"
#include "runtime/modules/bench/bench.hpp"

namespace sluice::app {
namespace {

void add_bench_commands(CLI::App& app, CommandLine& line) {
  auto& options = line.make<BenchOptions>();
  CLI::App* bench = app.add_subcommand("bench", "Run benchmarks on this machine");
  bench->require_subcommand(1);
  CLI::App* pipe =
      add_command(*bench, line, "pipe", "Benchmark pipelines, plugin calls, HTTP delivery, startup and memory against baselines",
                  [&options](const Console& console) { return bench_pipe(console, options); });
  pipe->add_option("--plugin-path", options.places.search, "Search this directory for plugins first; may be repeated");
  CLI::App* log_alone = add_command(*bench, line, "log", "Benchmark log appends, fsyncs, reads and recovery against baselines",
                                    [&options](const Console& console) { return bench_log(console, options); });
  log_alone->add_option("--seed", options.seed, "Seed for the order of the cases; default random");
  log_alone->add_option("--only", options.only, "Run only cases whose name contains this text");
  CLI::App* scale = add_command(*bench, line, "scale", "Measure 10,000 idle partitions and the opening of a 100 GiB partition",
                                [&options](const Console& console) { return bench_scale(console, options); });
  CLI::App* cluster = add_command(*bench, line, "cluster", "Measure failover, throughput and idle cost of three local nodes",
                                  [&options](const Console& console) { return bench_cluster(console, options); });
  cluster->add_option("--plugin-path", options.places.search, "Directory to search first; may be repeated");
  for (CLI::App* command : {pipe, log_alone, scale, cluster}) {
    command->add_option("--scratch", options.scratch, "Directory for temporary benchmark data")->capture_default_str();
  }
  for (CLI::App* command : {pipe, log_alone}) {
    command->add_option("--scale", options.scale, "Multiplies the number of records")
        ->check(CLI::Range(0.01, 100.0))
        ->capture_default_str();
  }
}

}  // namespace

Module bench_module() {
  return {.add_commands = add_bench_commands};
}

}  // namespace sluice::app
