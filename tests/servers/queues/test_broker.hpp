// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include <sluice/testing/conformance.hpp>

namespace sluice::testing {

inline std::string test_variable(const std::string& name) {
  const char* value = std::getenv(("SLUICE_TEST_" + name).c_str());
  if (value == nullptr) throw std::runtime_error("run this test through tests/servers/catalogue_test.py");
  return value;
}

// A unique queue name on the server that the adapter started.
struct TestBroker {
  [[nodiscard]] static std::string config(const std::string& members) {
    return fmt::format(R"({{"address":"127.0.0.1:{}","username":"sluice","password":"{}","timeout":"1m",{}}})", test_variable("PORT"),
                       test_variable("PASSWORD"), members);
  }

  std::string name = "q" + std::to_string(std::random_device()());
  TestHost host;
  Context context{host.table()};
};

inline std::vector<std::string> test_rows() {
  std::vector<std::string> rows;
  for (int i = 10; i < 22; ++i) rows.push_back("row " + std::to_string(i));
  return rows;
}

// Makes requests hang by suspending the server.
template <typename Subject>
class Suspendable : public Subject {
 public:
  void hang() override {
    kill(pid_, SIGSTOP);
    const std::string path = fmt::format("/proc/{}/task", pid_);
    for (const auto& thread : std::filesystem::directory_iterator(path)) {
      std::string stat;
      while (std::getline(std::ifstream(thread.path() / "stat"), stat) && !stat.contains(") T ")) std::this_thread::yield();
    }
  }
  bool wait_until_hanging(std::chrono::milliseconds wait_max) override {
    std::this_thread::sleep_for(wait_max);
    return true;
  }
  void let_go() override { kill(pid_, SIGCONT); }

 private:
  int pid_ = std::stoi(test_variable("PID"));
};

// Polls until a batch has records, and leaves that batch in flight.
inline std::vector<TakenRecord> next_batch(SourceDriver& source, std::uint32_t max_records = 1000) {
  for (int attempt = 0; attempt < 600; ++attempt) {
    PollReport report = source.poll({.max_records = max_records, .wait = Duration{100}});
    if (report.failure) throw OutcomeError(*report.failure);
    if (!report.records.empty()) return std::move(report.records);
  }
  throw std::runtime_error("no records arrived");
}

// Runs a source until it is idle, each time in a new instance with the state of the previous one.
template <typename Source>
class Restarted {
 public:
  // Returns the text of its conditions.
  std::string run(const std::string& config) {
    SourceOf<Source> source;
    if (const auto failure = source->open(config, state_)) throw OutcomeError(*failure);
    for (int idle = 0; idle < 2;) {
      const PollReport report = source->poll({.wait = Duration{50}});
      if (report.failure) throw OutcomeError(*report.failure);
      idle = report.records.empty() ? idle + 1 : 0;
      records += report.records.size();
      EXPECT_FALSE(!report.records.empty() && source->ack());
      state_ = report.state;  // the daemon also stores that of an empty poll
    }
    std::string texts;
    for (const auto& condition : source.host().conditions()) {
      texts += condition.text;
      const std::size_t quote = condition.hint.find('"');
      if (quote != std::string::npos) acknowledgement_ = condition.hint.substr(quote, condition.hint.rfind('"') + 1 - quote);
    }
    return texts;
  }
  // Adds the setting that the last hint named.
  [[nodiscard]] std::string acknowledged(std::string config) const {
    return config.insert(1, R"("acknowledge_gaps_before":)" + acknowledgement_ + ',');
  }

  std::size_t records = 0;

 private:
  std::optional<std::string> state_;
  std::string acknowledgement_;
};

}  // namespace sluice::testing
