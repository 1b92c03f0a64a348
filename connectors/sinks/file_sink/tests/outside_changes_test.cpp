// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <fstream>

#include "sink_fixture.hpp"

namespace sluice::file_sink {
namespace {

class FileSinkOutsideChange : public FileSinkTest {
 protected:
  void SetUp() override {
    start_and_assign();
    write({"a", "b"});
    flush();
  }
  void deliver(const std::string& payload, std::uint64_t offset) {
    ASSERT_FALSE(sink().write(partition_, std::vector<TestRecord>{{.payload = payload, .offset = offset}}).failure);
    flush();
  }
};

TEST_F(FileSinkOutsideChange, FollowsRenameTruncationAndDeletion) {
  folder_.rename("out.log", "out.log.1");
  deliver("c", 2);
  EXPECT_EQ(folder_.read("out.log.1"), "a\nb\n");
  EXPECT_EQ(folder_.read("out.log"), "c\n");
  folder_.write("out.log", "");
  deliver("d", 3);
  EXPECT_EQ(folder_.read("out.log"), "d\n");
  folder_.remove("out.log");
  start();
  EXPECT_EQ(assign(0).resume_next.at(0), 4U);
  deliver("e", 4);
  EXPECT_EQ(folder_.read("out.log"), "e\n");
}

TEST_F(FileSinkOutsideChange, WritesNothingBetweenCopyAndTruncate) {
  {
    const std::fstream logrotate(folder_.file("out.log"));
    (void)sink().write(partition_, std::vector<std::string>{"c"});
    EXPECT_NE(sink().flush().value().text.find("open for writing"), std::string::npos);
    EXPECT_EQ(folder_.read("out.log"), "a\nb\n");
    folder_.write("out.log", "");
  }
  flush();
  EXPECT_EQ(folder_.read("out.log"), "c\n");
}

TEST_F(FileSinkOutsideChange, NeverOverwritesForeignLines) {
  folder_.append("out.log", "note\n");
  deliver("c", 2);
  EXPECT_EQ(folder_.read("out.log"), "a\nb\nnote\nc\n");
  folder_.remove("out.log");
  folder_.write("out.log", "another program's file\n");
  EXPECT_EQ(sink().flush().value().code, "file.mismatch");
  EXPECT_EQ(folder_.read("out.log"), "another program's file\n");
}

TEST_F(FileSinkOutsideChange, ResumesAtTheCommitOfARestoredLogOnce) {
  ++partition_.cluster_id_low;
  start();
  EXPECT_FALSE(assign(0, 1).failure);
  start();
  EXPECT_EQ(assign(1).resume_next.at(0), 1U);
  deliver("new", 1);
  start();
  EXPECT_EQ(assign(1).resume_next.at(0), 2U);
  EXPECT_EQ(folder_.read("out.log"), "a\nb\nnew\n");
}

TEST_F(FileSinkOutsideChange, ReportsAnOutputThatIsOlderThanTheRestoredLog) {
  ++partition_.cluster_id_low;
  start();
  EXPECT_EQ(assign(5).resume_next.at(0), 2U);
}

TEST_F(FileSinkOutsideChange, OpensAPositionFileOfTheFirstRelease) {
  start();
  folder_.write("out.log.position",
                R"({"version":1,"cluster":"0123456789abcdeffedcba9876543210","sequence":2,"length":2,"begun_us":1700000000000000,)"
                R"("rotating_inode":0,"partitions":[{"stream":"stream","topic":"topic","partition":0,"incarnation":1,"next":42}]})");
  EXPECT_EQ(assign(40).resume_next.at(0), 42U);
  deliver("c", 42);
  EXPECT_EQ(folder_.read("out.log"), "a\nc\n");
}

}  // namespace

}  // namespace sluice::file_sink
