// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/bench/local_cluster.hpp"

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>
#include <csignal>
#include <ctime>
#include <fstream>
#include <sstream>

#include <fmt/format.h>

#include "core/base/random.hpp"
#include "core/node/cluster/reconfigure.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/api/http/client.hpp"
#include "runtime/modules/bench/daemon_start.hpp"

namespace sluice::bench {

Result<void> poll_until(const std::string& what, int interval_ms, const std::function<bool()>& holds) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  while (!holds()) {
    if (std::chrono::steady_clock::now() > deadline) return fail(Errc::kTimeout, "the benchmark timed out waiting for " + what);
    ::poll(nullptr, 0, interval_ms);
  }
  return {};
}

LocalCluster::~LocalCluster() {
  for (std::size_t node = 0; node < pids_.size(); ++node) kill(node);
  std::error_code ignored;
  std::filesystem::remove_all(options_.root, ignored);
}

std::filesystem::path LocalCluster::directory(std::size_t node) const {
  return options_.root / fmt::format("n{}", node);
}

Result<void> LocalCluster::prepare(std::size_t node) const {
  static const std::string kSecret = to_hex(system_random().next_u128());
  const std::filesystem::path root = directory(node);
  std::filesystem::create_directories(root / "connectors.d");
  for (std::size_t i = 0; i < options_.connectors.size(); ++i)
    std::ofstream(root / fmt::format("connectors.d/{}.toml", i)) << options_.connectors[i];
  std::ofstream config(root / "sluice.toml");
  config << "data_dir = \"data\"\nruntime_dir = \"run\"\n[http]\naddress = \"127.0.0.1:0\"\n[plugins]\npath = [";
  for (const auto& place : options_.plugin_path) config << place << ",";
  config << "]\n" << (options_.read_ahead ? "" : "[message_bus]\nreplica_read_buffer_size = \"0B\"\n");
  if (options_.nodes == 1) return {};
  node::MemberSeat seat{.cluster = "bench", .self = narrow<std::uint8_t>(node)};
  config << fmt::format("[cluster]\nname = \"bench\"\nnode = \"n{}\"\nsecret = \"{}\"\nmembers = [", node, kSecret);
  for (std::size_t i = 0; i < options_.nodes; ++i) {
    seat.members.push_back(fmt::format("n{}", i));
    config << fmt::format(R"({{ name = "n{}", address = "127.200.{}.{}:{}" }},)", i, ::getpid() >> 8 & 255, ::getpid() & 255, 17400 + i);
  }
  config << "]\n";
  return node::init_member(storage::posix_storage(), root / "data", seat);
}

Result<void> LocalCluster::start() {
  for (std::size_t node = 0; node < pids_.size(); ++node) {
    if (pids_[node] != 0) continue;
    if (!std::filesystem::exists(directory(node))) SLUICE_CHECK(prepare(node));
    SLUICE_TRY(pids_[node], spawn_daemon(options_.program, directory(node)));
  }
  return poll_until("the nodes to start", 100, [this] {
    return options_.nodes == 1 ? request(0, "/ready").has_value() : request(0, "/api/v1/cluster").value_or("").contains("\"healthy\":true");
  });
}

void LocalCluster::kill(std::size_t node) {
  if (pids_[node] == 0) return;
  ::kill(pids_[node], SIGKILL);
  ::waitpid(std::exchange(pids_[node], 0), nullptr, 0);
  std::error_code ignored;
  std::filesystem::remove(directory(node) / "data/http.port", ignored);
}

Result<std::string> LocalCluster::request(std::size_t node, const std::string& target, const std::string& body) const {
  std::uint16_t port = 0;
  if (!(std::ifstream(directory(node) / "data/http.port") >> port)) return fail(Errc::kNotFound, "the node is not listening");
  SLUICE_TRY(http::Response response,
             http::call({"127.0.0.1", port, {}}, {.method = body.empty() ? "GET" : "POST", .target = target, .body = body}));
  if (response.status >= 300) return fail(Errc::kInternal, fmt::format("{}: {}", target, response.body));
  return std::move(response.body);
}

double LocalCluster::metric(std::size_t node, const std::string& prefix) const {
  std::istringstream text(request(node, "/metrics").value_or(""));
  double sum = 0;
  for (std::string line; std::getline(text, line);) sum += line.starts_with(prefix) ? std::stod(line.substr(line.rfind(' '))) : 0;
  return sum;
}

double LocalCluster::cpu_seconds(std::size_t node) const {
  clockid_t clock{};
  timespec used{};
  if (::clock_getcpuclockid(pids_[node], &clock) == 0) ::clock_gettime(clock, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

}  // namespace sluice::bench
