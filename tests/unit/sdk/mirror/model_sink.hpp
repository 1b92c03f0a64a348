// SPDX-License-Identifier: Apache-2.0
// A daemon that delivers a ModelSource's topics to a Mirror.
#pragma once

#include <map>
#include <memory>
#include <string>

#include <sluice/mirror/mirror.hpp>
#include <sluice/testing/test_host.hpp>

#include "tests/unit/sdk/mirror/model_source.hpp"

namespace sluice::mirror::simulation {

using Offsets = std::map<std::string, std::size_t>;  // by topic

class ModelSink {
 public:
  ModelSink(Database& database, const Topics& topics, MirrorOptions mirror_options = {}, std::uint64_t cluster_id = 1)
      : options(std::move(mirror_options)), db_(database), topics_(topics), job_(cluster_id) {
    host.use_manual_clock();
  }

  // Forgets everything that is not durable. The daemon's offsets may be behind.
  void stop();
  // Like `sluice connector seek --offset earliest`.
  void seek_to_start();
  // Each starts the sink and assigns new topics first.
  void deliver(const std::string& topic, std::size_t records_max);
  void checkpoint();
  void maintain();
  // Delivers everything, and retries held tables.
  void drain();

  [[nodiscard]] std::size_t lag(const std::string& topic) { return topics_.at(topic).size() - sent_[topic]; }
  [[nodiscard]] const Offsets& sent() const { return sent_; }
  // Such as "mirror.held t1".
  [[nodiscard]] std::vector<std::string> conditions() const;

  testing::TestHost host;
  MirrorOptions options;
  Offsets committed;  // the records before these are durable
  Offsets attempted;  // the mirror has never seen the records from these on
  std::vector<Outcome> dead_letters;

 private:
  void start();

  Database& db_;
  const Topics& topics_;
  const std::uint64_t job_;
  Context context_{host.table()};
  std::unique_ptr<MemoryTarget> target_;
  std::unique_ptr<Mirror> mirror_;
  Offsets sent_;
  std::set<std::string> assigned_;
  std::uint64_t epoch_ = 0;
};

[[nodiscard]] std::multiset<std::string> rows_of(const Database& database, const std::string& table);
// The name of the table that a condition is about, without its schema.
[[nodiscard]] inline std::string table_of(const Condition& condition) {
  return condition.subject.substr(condition.subject.find('.') + 1);
}

}  // namespace sluice::mirror::simulation
