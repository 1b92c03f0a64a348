// SPDX-License-Identifier: Apache-2.0
#include "stdout_sink.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <iterator>
#include <sstream>
#include <stdexcept>
#include <thread>

#include <sluice/testing/conformance.hpp>
#include <sluice/testing/file_size_limit.hpp>
#include <sluice/testing/sink_driver.hpp>
#include <sluice/testing/temp_folder.hpp>

namespace sluice::stdout_sink {
namespace {

using testing::TestPartition;
using testing::TestRecord;
using testing::WriteReport;

// The standard output of this process is a pipe while it lives.
class CapturedStdout {
 public:
  CapturedStdout() : saved_(::dup(STDOUT_FILENO)) {
    EXPECT_EQ(::pipe2(pipe_.data(), O_CLOEXEC), 0);
    ::dup2(pipe_[1], STDOUT_FILENO);
  }
  CapturedStdout(const CapturedStdout&) = delete;
  CapturedStdout& operator=(const CapturedStdout&) = delete;
  ~CapturedStdout() {
    restore();
    ::close(pipe_[0]);
  }
  // Everything written so far; nothing is captured afterwards.
  std::string take() {
    restore();
    std::string all;
    std::array<char, 4096> buffer;
    for (ssize_t got = 0; (got = ::read(pipe_[0], buffer.data(), buffer.size())) > 0;)
      all.append(buffer.data(), static_cast<std::size_t>(got));
    return all;
  }

 private:
  void restore() {
    if (saved_ < 0) return;
    ::dup2(saved_, STDOUT_FILENO);
    ::close(saved_);
    ::close(pipe_[1]);
    saved_ = -1;
  }

  int saved_;
  std::array<int, 2> pipe_{};
};

TEST(StdoutSink, WritesPayloadsAsLines) {
  CapturedStdout captured;
  testing::SinkOf<StdoutSink> sink;
  const TestPartition part;
  ASSERT_FALSE(sink->open(R"({"format": "raw"})"));
  ASSERT_FALSE(sink->assign({part}).failure);
  const WriteReport report = sink->write(part, std::vector<TestRecord>{{.payload = "a"}, {}, {.payload = "c"}});
  EXPECT_EQ(report.durable_next, 3u);
  EXPECT_EQ(captured.take(), "a\n\nc\n");
}

TEST(StdoutSink, WritesRecordsAsJson) {
  CapturedStdout captured;
  testing::SinkOf<StdoutSink> sink;
  const TestPartition part;
  ASSERT_FALSE(sink->open());
  ASSERT_FALSE(sink->assign({part}).failure);
  ASSERT_FALSE(sink->write(part, std::vector<std::string>{"a"}).failure);
  const std::string out = captured.take();
  EXPECT_TRUE(out.starts_with(R"({"id":")")) << out;
  EXPECT_TRUE(out.ends_with("\"payload\":\"a\"}\n")) << out;
}

TEST(StdoutSink, CancelEndsAWriteThatNobodyReads) {
  CapturedStdout captured;
  testing::SinkOf<StdoutSink> sink;
  const TestPartition part;
  ASSERT_FALSE(sink->open(R"({"format": "raw"})"));
  ASSERT_FALSE(sink->assign({part}).failure);
  std::thread host([&] { sink->cancel(); });
  WriteReport report;
  do {
    report = sink->write(part, std::vector<std::string>{std::string(1 << 20, 'x')});
  } while (!report.failure);
  host.join();
  EXPECT_EQ(report.failure->outcome_class, OutcomeClass::kCancelled);
}

// The standard output is a file on a disk that is full now and then, in the middle of a line. Whether a pipe hangs nobody can see from
// outside: CancelEndsAWriteThatNobodyReads.
class StdoutSinkSubject final : public testing::SinkSubjectOf<StdoutSink, testing::kNoRefusals | testing::kNoHanging> {
 public:
  StdoutSinkSubject() : saved_(::dup(STDOUT_FILENO)) {
    const int file = ::open(folder_.file("out").c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (saved_ < 0 || file < 0 || ::dup2(file, STDOUT_FILENO) < 0) throw std::runtime_error("the standard output cannot be a file");
    ::close(file);
  }
  StdoutSinkSubject(const StdoutSinkSubject&) = delete;
  StdoutSinkSubject& operator=(const StdoutSinkSubject&) = delete;
  ~StdoutSinkSubject() override {
    ::dup2(saved_, STDOUT_FILENO);
    ::close(saved_);
  }
  std::vector<std::string> stored() override {
    disk_.next_store();
    constexpr std::string_view kBefore = R"("payload":")";
    constexpr std::string_view kAfter = "\"}";
    std::istringstream in(folder_.read("out"));
    std::vector<std::string> payloads;
    for (std::string line; std::getline(in, line);) {
      // A torn line has no end; it comes again whole.
      const std::size_t begin = line.find(kBefore);
      if (begin == line.npos || !line.ends_with(kAfter)) continue;
      payloads.push_back(line.substr(begin + kBefore.size(), line.size() - begin - kBefore.size() - kAfter.size()));
    }
    return payloads;
  }
  void fail_store(std::size_t n) override { disk_.fill_at(n, folder_.read("out").size() + 5); }

 private:
  int saved_;
  testing::TempFolder folder_;
  testing::FullDisk disk_;
};
SLUICE_SINK_CONFORMANCE(StdoutSinkConformance, StdoutSinkSubject);

}  // namespace
}  // namespace sluice::stdout_sink
