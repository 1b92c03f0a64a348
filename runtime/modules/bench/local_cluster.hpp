// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "core/base/result.hpp"

namespace sluice::bench {

// Daemons on loopback, each with a directory of its own. The destructor kills them and removes the directories.
class LocalCluster {
 public:
  struct Options {
    std::filesystem::path program{};
    std::filesystem::path root{};
    std::vector<std::filesystem::path> plugin_path{};
    std::size_t nodes = 3;
    bool read_ahead = true;
    std::vector<std::string> connectors{};  // the files of every node
  };

  explicit LocalCluster(Options options) : options_(std::move(options)), pids_(options_.nodes) {}
  ~LocalCluster();
  LocalCluster(const LocalCluster&) = delete;
  LocalCluster& operator=(const LocalCluster&) = delete;

  // Starts the nodes that are not running, and waits until the cluster is healthy.
  [[nodiscard]] Result<void> start();
  void kill(std::size_t node);

  // GET, or POST if there is a body. A status other than 2xx is an error.
  [[nodiscard]] Result<std::string> request(std::size_t node, const std::string& target, const std::string& body = {}) const;
  // The sum of the node's samples that begin with `prefix`.
  [[nodiscard]] double metric(std::size_t node, const std::string& prefix) const;
  [[nodiscard]] double cpu_seconds(std::size_t node) const;

 private:
  [[nodiscard]] std::filesystem::path directory(std::size_t node) const;
  [[nodiscard]] Result<void> prepare(std::size_t node) const;

  Options options_;
  std::vector<pid_t> pids_;
};

// Polls for up to two minutes.
[[nodiscard]] Result<void> poll_until(const std::string& what, int interval_ms, const std::function<bool()>& holds);

}  // namespace sluice::bench
