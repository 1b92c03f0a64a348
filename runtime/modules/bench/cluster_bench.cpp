// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/bench/cluster_bench.hpp"

#include <poll.h>
#include <algorithm>
#include <array>
#include <chrono>

#include <fmt/format.h>

namespace sluice::bench {
namespace {

constexpr int kClusterWindowMs = 4000;
constexpr std::size_t kFailovers = 3;

double monotonic_seconds() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

// Each job is a source and a sink with a topic of their own.
std::vector<std::string> cluster_job(int rate, int jobs) {
  std::vector<std::string> files;
  for (int job = 0; job < jobs; ++job) {
    const auto file = [job](const char* type, const char* plugin) {
      return fmt::format("key = \"{0}{2}\"\ntype = \"{0}\"\nplugin = \"{1}\"\n[[streams]]\nstream = \"bench\"\ntopic = \"job{2}\"\n", type,
                         plugin, job);
    };
    files.push_back(file("source", "random_source") + fmt::format("[plugin_config]\nrate = {}\n", rate));
    files.push_back(file("sink", "null_sink"));
  }
  return files;
}

double job_end(const LocalCluster& cluster, std::size_t node) {
  return cluster.metric(node, "sluice_partition_next_offset{topic=\"bench/job0\"");
}

// The node on which the metric is not zero.
Result<std::size_t> node_with(const LocalCluster& cluster, const std::string& metric) {
  std::size_t node = 0;
  SLUICE_CHECK(poll_until(metric, 50, [&] { return cluster.metric(++node % 3, metric) > 0; }));
  return node % 3;
}

Result<void> measure_failover(LocalCluster::Options options, std::vector<Figure>& figures) {
  options.connectors = cluster_job(1000, 1);
  LocalCluster cluster(options);
  SLUICE_CHECK(cluster.start());
  SLUICE_CHECK(cluster.request(0, "/api/v1/topics", R"({"name": "bench/writes"})"));
  const auto write = [&](std::size_t node) {
    return cluster.request(node % 3, "/api/v1/topics/bench/writes/records", R"({"payload": "x"})");
  };
  const std::string produced = "sluice_source_records_in_total";
  double write_s = 0;
  double connector_s = 0;
  for (std::size_t round = 0; round < kFailovers; ++round) {
    SLUICE_TRY(const std::size_t primary, node_with(cluster, "sluice_replica_primary{group=\"bench/writes/0\"}"));
    SLUICE_CHECK(write(primary));
    double begin = monotonic_seconds();
    cluster.kill(primary);
    SLUICE_CHECK(write(primary + 1));
    write_s = std::max(write_s, monotonic_seconds() - begin);
    SLUICE_CHECK(cluster.start());

    SLUICE_TRY(const std::size_t owner, node_with(cluster, produced));
    begin = monotonic_seconds();
    cluster.kill(owner);
    SLUICE_TRY(const std::size_t successor, node_with(cluster, produced));
    const double end = job_end(cluster, successor);
    SLUICE_CHECK(poll_until("the source to resume", 10, [&] { return job_end(cluster, successor) > end; }));
    connector_s = std::max(connector_s, monotonic_seconds() - begin);
    SLUICE_CHECK(cluster.start());
  }
  figures.push_back({"first write after the primary dies", "seconds", write_s, {}, 1, Better::kLower});
  figures.push_back({"connector resumed after its node dies", "seconds", connector_s, {}, 3, Better::kLower});
  return {};
}

// The time from a kill until every partition has acknowledged a write.
Result<double> measure_node_failover(const LocalCluster::Options& options, int partitions) {
  LocalCluster cluster(options);
  SLUICE_CHECK(cluster.start());
  SLUICE_CHECK(cluster.request(0, "/api/v1/topics", fmt::format(R"({{"name": "bench/wide", "partitions": {}}})", partitions)));
  std::string records;
  for (int index = 0; index < partitions; ++index) records += fmt::format("{{\"payload\": \"x\", \"partition\": {}}}\n", index);
  const auto write_to_all = [&](std::size_t node) { return cluster.request(node, "/api/v1/topics/bench/wide/records", records); };
  double worst_s = 0;
  for (std::size_t victim = 0; victim < kFailovers; ++victim) {
    SLUICE_CHECK(poll_until("the primaries to spread", 500,
                            [&] { return 3 * cluster.metric(victim, "sluice_replica_primary{group=\"bench/wide/") > partitions - 3; }));
    SLUICE_CHECK(write_to_all(victim));
    const double begin = monotonic_seconds();
    cluster.kill(victim);
    SLUICE_CHECK(write_to_all((victim + 1) % 3));
    worst_s = std::max(worst_s, monotonic_seconds() - begin);
    SLUICE_CHECK(cluster.start());
  }
  return worst_s;
}

struct ClusterLoad {
  double records_per_s = 0;
  double frames_per_read = 0;
};

Result<ClusterLoad> measure_load(LocalCluster::Options options, std::size_t nodes, int jobs, int rate, bool read_ahead) {
  options.nodes = nodes;
  options.read_ahead = read_ahead;
  options.connectors = cluster_job(rate, jobs);
  LocalCluster cluster(options);
  SLUICE_CHECK(cluster.start());
  const auto total = [&](const std::string& metric) {
    double sum = 0;
    for (std::size_t node = 0; node < nodes; ++node) sum += cluster.metric(node, metric);
    return sum;
  };
  const auto sample = [&] {
    return std::array{total("sluice_replica_inbound_frames_total"), total("sluice_replica_socket_reads_total"),
                      total("sluice_sink_committed_offset"), monotonic_seconds()};
  };
  SLUICE_CHECK(poll_until("the job to start", 100, [&] { return sample()[2] > 0; }));
  const auto [frames, reads, records, begin] = sample();
  ::poll(nullptr, 0, kClusterWindowMs);
  const auto [frames_after, reads_after, records_after, end] = sample();
  return ClusterLoad{(records_after - records) / (end - begin), (frames_after - frames) / std::max(reads_after - reads, 1.0)};
}

Result<double> measure_idle(const LocalCluster::Options& options) {
  LocalCluster cluster(options);
  SLUICE_CHECK(cluster.start());
  for (int topic = 0; topic < 10; ++topic) {
    SLUICE_CHECK(cluster.request(0, "/api/v1/topics", fmt::format(R"({{"name": "bench/idle{}", "partitions": 100}})", topic)));
  }
  SLUICE_CHECK(poll_until("the partitions to become idle", 2000, [&] {
    const std::string status = cluster.request(0, "/api/v1/cluster").value_or("");
    return status.contains("\"healthy\":true") && !status.contains("\"idle\":false");
  }));
  const auto used = [&] { return (cluster.cpu_seconds(0) + cluster.cpu_seconds(1) + cluster.cpu_seconds(2)) / 3; };
  const double before = used();
  const double begin = monotonic_seconds();
  ::poll(nullptr, 0, 2 * kClusterWindowMs);
  return 100 * (used() - before) / (monotonic_seconds() - begin);
}

}  // namespace

Result<std::vector<Figure>> run_cluster_bench(const LocalCluster::Options& options) {
  std::vector<Figure> figures;
  SLUICE_CHECK(measure_failover(options, figures));
  for (const int partitions : {10, 1000}) {
    SLUICE_TRY(const double seconds, measure_node_failover(options, partitions));
    figures.push_back({fmt::format("{} partitions written after a node dies", partitions), "seconds", seconds, {}, {}, Better::kLower});
  }
  SLUICE_TRY(const ClusterLoad one, measure_load(options, 1, 1, 0, true));
  SLUICE_TRY(const ClusterLoad three, measure_load(options, 3, 1, 0, true));
  figures.push_back({"three nodes against one", "records_per_s", three.records_per_s, one.records_per_s, 0.25});
  figures.push_back({"read-ahead, one unthrottled job", "frames_per_read", three.frames_per_read, {}, {}});
  SLUICE_TRY(const ClusterLoad buffered, measure_load(options, 3, 16, 1000, true));
  SLUICE_TRY(const ClusterLoad unbuffered, measure_load(options, 3, 16, 1000, false));
  figures.push_back({"read-ahead, 16 jobs of 1000 records/s", "frames_per_read", buffered.frames_per_read, {}, 4});
  figures.push_back({"unbuffered, 16 jobs of 1000 records/s", "frames_per_read", unbuffered.frames_per_read, {}, {}});
  SLUICE_TRY(const double idle, measure_idle(options));
  figures.push_back({"1000 idle partitions, per node", "percent_of_core", idle, {}, 2, Better::kLower});
  return figures;
}

}  // namespace sluice::bench
